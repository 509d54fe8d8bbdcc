// Package polymq gives a test a private Polymq broker, in memory and on free loopback ports.
//
//	mq := polymq.Start(t)
//	placeOrder(mq.Env["KAFKA_BROKERS"], 7)
//	mq.WaitForMessage(t, polymq.Query{Channel: "kafka.orders", Body: map[string]any{"id": 7}})
//
// A method that takes a [testing.TB] fails it with Fatal, so call it from the test's own goroutine.
package polymq

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// Broker is a running broker. It is safe for concurrent use.
type Broker struct {
	// Env has the variables that point clients at the broker, such as KAFKA_BROKERS.
	Env map[string]string
	// Endpoints has each listener's address, by names such as "api" and "amqp".
	Endpoints map[string]string
	// Ports has each listener's port, by the same names.
	Ports map[string]int

	process *process
	token   string
	stopped atomic.Bool
}

type options struct {
	flags                     []string
	config, configFile, token string
	lenient                   bool
}

// An Option configures [Start] or [Launch].
type Option func(*options)

// Config gives settings and declarations as YAML or JSON, in the shape of polymq.yaml.
func Config(text string) Option { return func(o *options) { o.config = text } }

// ConfigFile gives the path of a configuration file.
func ConfigFile(path string) Option { return func(o *options) { o.configFile = path } }

// Import declares the resources of another tool's file, such as Terraform's. It may be repeated.
func Import(path string) Option { return withFlag("--import=" + path) }

// Protocols serves only these protocols, such as "sqs" and "kafka".
func Protocols(names ...string) Option { return withFlag("--only=" + strings.Join(names, ",")) }

// Strict says whether likely mistakes fail, which is the default, or are only logged.
func Strict(on bool) Option { return func(o *options) { o.lenient = !on } }

// StrictPoints adds or removes strict points: "NAME" enforces one, and "-NAME" turns one off.
func StrictPoints(names ...string) Option {
	return withFlag("--strict-points=" + strings.Join(names, ","))
}

// StandardPorts opens the usual ports, such as 5672, in place of free ones. The start fails if one is taken.
func StandardPorts() Option { return withFlag("--standard-ports") }

// Token gives an administrator's token, for a configuration that turns on authentication.
func Token(token string) Option { return func(o *options) { o.token = token } }

func withFlag(flag string) Option { return func(o *options) { o.flags = append(o.flags, flag) } }

// Start starts a broker that stops when the test ends. If the test fails, its log gets the trace.
func Start(t testing.TB, with ...Option) *Broker {
	t.Helper()
	b, err := Launch(with...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Stop)
	b.ReportOnFailure(t)
	return b
}

// Launch starts a broker outside a test, as in TestMain. The caller stops it.
func Launch(with ...Option) (*Broker, error) {
	var o options
	for _, apply := range with {
		apply(&o)
	}
	b := &Broker{token: o.token}
	if err := b.start(o); err != nil {
		return nil, fmt.Errorf("Polymq did not start: %w", err)
	}
	return b, nil
}

func (b *Broker) start(o options) (err error) {
	if o.config != "" {
		if o.configFile != "" {
			return errors.New("give either Config or ConfigFile")
		}
		file, err := os.CreateTemp("", "polymq-*.yaml")
		if err != nil {
			return err
		}
		defer os.Remove(file.Name())
		_, err = file.WriteString(o.config)
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
		o.configFile = file.Name()
	}
	if o.configFile != "" {
		o.flags = append(o.flags, "--config="+o.configFile)
	}
	if !o.lenient {
		o.flags = append(o.flags, "--strict")
	}
	b.process, err = startProcess(o.flags, b)
	return err
}

// The AWS SDKs would prefer these to the broker's address and keys.
var overridingVariables = []string{
	"AWS_PROFILE", "AWS_SESSION_TOKEN", "AWS_ENDPOINT_URL_SQS", "AWS_ENDPOINT_URL_SNS",
	"AWS_ENDPOINT_URL_EVENTBRIDGE", "AWS_ENDPOINT_URL_SCHEDULER", "AWS_ENDPOINT_URL_STS",
}

// Setenv sets the variables of Env until the test ends. Like t.Setenv, it cannot be used in a parallel test.
func (b *Broker) Setenv(t testing.TB) {
	if b.Env["AWS_ENDPOINT_URL"] != "" {
		for _, name := range overridingVariables {
			t.Setenv(name, "") // It restores the variable after the test.
			if err := os.Unsetenv(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, value := range b.Env {
		t.Setenv(name, value)
	}
}

// ReportOnFailure logs the report if the test fails. [Start] does this for its own test.
// With POLYMQ_KEEP_OPEN_SECONDS, the first failure also prints the link to the traces, and waits that long.
func (b *Broker) ReportOnFailure(t testing.TB) {
	t.Helper()
	t.Cleanup(func() {
		t.Helper()
		if t.Failed() {
			t.Log(b.Report())
			if !b.stopped.Load() {
				b.process.keepOpen()
			}
		}
	})
}

// Report returns the trace and the broker's warnings since the last reset, or why they are not available.
func (b *Broker) Report() string {
	var report struct{ Text string }
	if err := b.request(http.MethodGet, "report", nil, &report); err != nil {
		return err.Error()
	}
	return report.Text + b.process.log.String()
}

// Stop stops the broker. Calling it again does nothing.
func (b *Broker) Stop() {
	b.stopped.Store(true)
	b.process.stop()
}
