from base64 import b64encode


def pytest_terminal_summary(terminalreporter):
    for category in ("passed", "failed", "error"):
        for report in terminalreporter.getreports(category):
            output = "\n".join([report.longreprtext, *(text for _, text in report.sections)])
            name = report.nodeid.rpartition("test_")[2]
            terminalreporter.line(f"RESULT {name} {report.outcome} {b64encode(output.encode()).decode()}")
