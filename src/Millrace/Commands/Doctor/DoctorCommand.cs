using System.CommandLine;
using Millrace.Admin.Checks;
using Millrace.Commands.Answers;
using Millrace.Commands.Cdc;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Config;

namespace Millrace.Commands.Doctor;

/// <summary><c>millrace doctor</c>: diagnoses a cluster and connectors' databases, and prints the fixes.</summary>
internal static class DoctorCommand
{
    public static Command Create()
    {
        var connectors = new Option<string[]>("--connector")
        {
            Description = $"Also check this connector's database. {GivenConnector.Description} Repeatable.",
            HelpName = "CONNECTOR",
        };
        var compliance = new Option<bool>("--compliance")
        {
            Description = "Instead, list the HIPAA Security Rule's technical safeguards as met or not by the settings.",
        };
        return new ClusterCommand("doctor",
            "Diagnose a cluster and print the fixes. The exit code is 1 if something is broken.",
            "millrace doctor", "millrace doctor --bootstrap kafka:9092 --connector shop.properties -o json")
        {
            connectors, GivenConnector.ServerFile, compliance, ServerHttp.Address, ServerHttp.Certificates,
        }.Runs(async run =>
        {
            if (run.Get(compliance))
            {
                return run.Get(connectors) is null or [] ? await ComplianceReport.RunAsync(run)
                    : throw new UsageException("--compliance checks no connector: leave out --connector.");
            }

            List<Finding> findings = [.. await run.Cluster.CheckAsync(looksBack: true, run.Cancelled)];
            var results = await ObjectChecks.RunAsync(run);
            findings.AddRange(results?.Findings ?? []);
            var context = ConnectorContext.OfCommand with { OwnRegistry = _ => run.Cluster.Schemas.Own!() };
            foreach (var given in run.Get(connectors) ?? [])
            {
                var config = Plugins.All.Validate(
                    await GivenConnector.PropertiesAsync(run.Arguments, given, run.Cancelled));
                findings.AddRange(await Plugins.All.Of(config.Given).PreflightAsync(
                    GivenConnector.BesideStoredSources(run.Arguments, config.In(context)),
                    config.BootstrapServers ?? run.Cluster.BootstrapServers, run.Cancelled));
            }

            var errors = findings.Count(finding => finding.Severity != Severity.Hint);
            var fails = errors > (results?.Tolerated ?? 0);
            run.Answer.Show(findings, text =>
            {
                FindingText.Write(text, findings);
                var skipped = findings.Count(finding => finding.Name == "not_checked") + (results is null ? 1 : 0);
                text.WriteLine(errors > 0 ? $"{errors} to fix."
                    : skipped > 0 ? $"No fault was found, but {skipped} of the checks could not be made."
                    : "Nothing is broken.");
                if (errors > 0 && !fails)
                    text.WriteLine("No result is wrong, so the exit code is 0. With compatibility=0.7 it is 1, as "
                        + "that of 'millrace status' is.");
                if (errors == 0 && run.Get(connectors) is null or [])
                    text.WriteLine("To check a connector's database too, give --connector FILE.");
                if (results is null)
                    text.WriteLine("Pipelines, views and connectors were not checked: give the HTTP port of a server "
                        + "of release 0.7.0 or later with --http.");
            });
            return fails ? ExitCode.Failure : ExitCode.Success;
        });
    }
}
