using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Commands.Config.Defaults;
using Millrace.Commands.Config.Findings;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Core.Configs;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Web.Manifests;

namespace Millrace.Commands.Config;

/// <summary><c>millrace config docs</c>: prints the settings as docs/reference/configuration.md has them.</summary>
internal static class ConfigDocsCommand
{
    public static Command Create()
    {
        var text = new Argument<string>("TEXT")
        {
            Description = "Only settings whose names contain this text.",
            DefaultValueFactory = _ => "",
        };
        var connectors = new Option<bool>("--connectors") { Description = "Explain connectors' properties instead." };
        var targets = new Option<bool>("--targets") { Description = "List what pipelines' targets guarantee instead." };
        var pipelines = new Option<bool>("--pipelines") { Description = "List the options of pipelines instead." };
        var reasons = new Option<bool>("--copy-reasons") { Description = "List why tables are copied instead." };
        var findings = new Option<bool>("--findings") { Description = "Explain the codes of findings instead." };
        var defaults = new Option<bool>("--defaults") { Description = "List the defaults that have changed instead." };
        var schema = new Option<bool>("--schema") { Description = "Print the JSON Schema of apply's file instead." };
        var command = new DocumentedCommand(
            "docs", "Explain the settings of a server, in Markdown.", "millrace config docs retention",
            "millrace config docs --connectors snapshot")
        {
            text,
            connectors,
            targets,
            pipelines,
            reasons,
            findings,
            defaults,
            schema,
        };
        command.SetAction(result =>
        {
            if (result.GetValue(connectors))
                ConnectorReference.Write(Console.Out, result.GetValue(text)!);
            else if (result.GetValue(schema))
                new Answer(AnswerForm.Json, Console.Out).Show(ManifestSchema.Create());
            else if (result.GetValue(targets))
                WriteTargets(result.GetValue(text)!);
            else if (result.GetValue(pipelines))
                OptionReference.Write(Console.Out, result.GetValue(text)!);
            else if (result.GetValue(reasons))
                CopyReasonReference.Write(Console.Out, result.GetValue(text)!);
            else if (result.GetValue(findings))
                FindingReference.Write(Console.Out, result.GetValue(text)!);
            else if (result.GetValue(defaults))
                DefaultReference.Write(Console.Out, result.GetValue(text)!);
            else
                Write(Console.Out, result.GetValue(text)!);
        });
        return command;
    }

    public static void Write(TextWriter output, string text = "")
    {
        Table(output, text, "## Settings", "Settings have Kafka's names. The list includes the defaults for topics "
            + "and groups.", "| Setting | Default | What it is |",
            BrokerConfigs.All.Select(config => (config.Name, $"{config.Default} | {config.Documentation}"))
                .Append((ConfigProviders.Setting, $" | {KafkaConfigs.Find(ConfigProviders.Setting)!.Documentation}")));
        Table(output, text, "## Settings of Kafka that are refused", "These are accepted only with a value that "
            + "leaves the feature off, such as Kafka's default.", "| Setting | Why |",
            KafkaOnlySettings.Refused.Select(refused => (refused.Name, refused.Reason)));
        Table(output, text, "## Settings of Kafka that do nothing here", "These are accepted, with a warning at "
            + "startup. A name that ends in a dot is a prefix.", "| Settings | Why |",
            KafkaOnlySettings.Ignored.Where(ignored => !ConfigProviders.Uses(ignored.Name))
                .GroupBy(ignored => ignored.Reason, ignored => ignored.Name)
                .Select(names => (string.Join("`, `", names), names.Key)));
    }

    private static void Table(
        TextWriter output, string text, string title, string about, string header,
        IEnumerable<(string Name, string Columns)> settings)
    {
        var rows = settings.Where(setting => setting.Name.Contains(text, StringComparison.Ordinal)).ToList();
        if (rows.Count == 0)
            return;
        output.Write($"{title}\n{about}\n\n{header}\n");
        output.WriteLine($"|{string.Concat(Enumerable.Repeat("---|", header.Count(c => c == '|') - 1))}");
        foreach (var (name, columns) in rows)
            output.WriteLine($"| `{name}` | {columns} |");
        output.WriteLine();
    }

    private static void WriteTargets(string text)
    {
        TargetReference.Write(Console.Out, Plugins.All, text);
        if (text.Length == 0)
            RuleReference.Write(Console.Out, Plugins.All);
    }
}
