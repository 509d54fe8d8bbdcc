namespace Polymq.Testing;

/// <summary>How to start a broker.</summary>
public sealed record TestBrokerOptions
{
    /// <summary>Settings and declarations as YAML or JSON, in the shape of polymq.yaml.</summary>
    public string? Config { get; init; }

    /// <summary>The path of a configuration file, in place of <see cref="Config"/>.</summary>
    public string? ConfigFile { get; init; }

    /// <summary>The paths of other tools' files that declare resources, such as ARM templates.</summary>
    public IReadOnlyList<string> Imports { get; init; } = [];

    /// <summary>The protocols to serve, such as sqs and kafka. The default is all.</summary>
    public IReadOnlyList<string> Protocols { get; init; } = [];

    /// <summary>Whether likely mistakes fail, such as a check on an unknown channel.</summary>
    public bool Strict { get; init; } = true;

    /// <summary>Strict points to add or remove: "NAME" enforces one, and "-NAME" turns one off.</summary>
    public IReadOnlyList<string> StrictPoints { get; init; } = [];

    /// <summary>Whether to open the usual ports, such as 5672, in place of free ones. The start fails if one is taken.</summary>
    public bool StandardPorts { get; init; }

    /// <summary>An administrator's token, for a configuration that turns on authentication.</summary>
    public string? Token { get; init; }

    /// <summary>The host in SNS's SigningCertURL. AWS's SDK parses only its own. Null leaves it to the configuration.</summary>
    public string? SnsCertUrlHost { get; init; } = "sns.us-east-1.amazonaws.com";

    /// <summary>Writes to the test's output. It gets warnings, and the report when the broker is disposed.</summary>
    public Action<string>? Output { get; init; }
}
