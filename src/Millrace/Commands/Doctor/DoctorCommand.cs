using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Commands.Cdc;
using Millrace.Connect;
using Millrace.Connect.Checks;
using Millrace.Connect.Config;

namespace Millrace.Commands.Doctor;

/// <summary><c>millrace doctor</c>: what is wrong with a cluster and with connectors' databases, and what cures it.
/// </summary>
internal static class DoctorCommand
{
    public static Command Create()
    {
        var connectors = new Option<string[]>("--connector")
        {
            Description = $"Look at its database too. {GivenConnector.Description} Repeatable.",
            HelpName = "CONNECTOR",
        };
        return new ClusterCommand("doctor",
            "Find what is wrong with a cluster, and what cures it. The exit code is 1 if something is broken.",
            "millrace doctor", "millrace doctor --bootstrap kafka:9092 --connector shop.properties -o json")
        {
            connectors, GivenConnector.ServerFile,
        }.Runs(async run =>
        {
            List<Finding> findings = [.. await run.Cluster.CheckAsync(looksBack: true, run.Cancelled)];
            foreach (var given in run.Get(connectors) ?? [])
            {
                var config = ConnectorConfig.Of(
                    await GivenConnector.PropertiesAsync(run.Arguments, given, run.Cancelled));
                var preflight = new PostgresPreflight(config, config.BootstrapServers ?? run.Cluster.BootstrapServers);
                findings.AddRange(await preflight.RunAsync(run.Cancelled));
            }

            var errors = findings.Count(finding => finding.Severity != Severity.Hint);
            run.Answer.Show(findings, text =>
            {
                FindingText.Write(text, findings);
                text.WriteLine(errors > 0 ? $"{errors} to cure." : "Nothing is broken.");
                if (errors == 0 && run.Get(connectors) is null or [])
                    text.WriteLine("Connectors were not looked at: give --connector FILE, or ask 'cdc status'.");
            });
            return errors == 0 ? ExitCode.Success : ExitCode.Failure;
        });
    }
}
