using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Pipelines.Control;

namespace Millrace.Commands.Pipelines;

/// <summary><c>millrace replicate</c>: creates or continues a pipeline, and shows its progress.</summary>
internal sealed class ReplicateCommand
{
    private readonly PipelineServer _server = new();
    private readonly Argument<string> _source = new("source") { Description = "The URL of the database to copy." };
    private readonly Argument<string> _target = new("target") { Description = "The URL of the copy." };
    private readonly Option<string?> _sourcePassword = PasswordFile("source");
    private readonly Option<string?> _targetPassword = PasswordFile("target");

    private readonly Option<string[]> _tables = new("--tables")
    {
        Description = "Copy only these tables, each as TABLE or SCHEMA.TABLE, with * for any text.",
        HelpName = "TABLE,...",
    };

    private readonly Option<string[]> _exclude =
        new("--exclude") { Description = "Leave these tables out.", HelpName = "TABLE,..." };

    private readonly Option<string[]> _mask =
        new("--mask") { Description = "Write *** in place of these text columns.", HelpName = "TABLE.COLUMN,..." };

    private readonly Option<string?> _name = new("--name")
    {
        Description = "The name of the pipeline and the prefix of its topics; by default the source database's.",
        HelpName = "NAME",
    };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Print the checks, the target's DDL and the connectors' properties, and change nothing.",
    };

    private readonly Option<bool> _ignoreCascades = new("--ignore-cascades")
    {
        Description = "Accept a MySQL source with cascading foreign keys, although the target cannot follow them.",
    };

    private readonly Option<bool> _allowDrops = new("--allow-drops")
    {
        Description = "Let the source's migrations drop tables, columns and partitions in the target.",
    };

    private readonly Option<string[]> _skipped = new("--skip-migration")
    {
        Description = "Continue past a migration that has stopped the pipeline, after you have made it in the target.",
        HelpName = "ID,...",
    };

    public static Command Create() => new ReplicateCommand().Build();

    /// <summary>The items of an option that may be repeated, and may have several between commas.</summary>
    public static string[] Items(string[]? given) =>
        [.. (given ?? []).SelectMany(list => list.Split(',', StringSplitOptions.TrimEntries))];

    private static string VariableOf(string role) => $"MILLRACE_{role.ToUpperInvariant()}_PASSWORD";

    private static Option<string?> PasswordFile(string role) => new($"--{role}-password-file")
    {
        Description = $"A file with the {role}'s password, if its URL has none. [${VariableOf(role)}]",
        HelpName = "FILE",
    };

    private static string? Password(string role, string? file) => file is null
        ? Terminal.Variable(VariableOf(role)) : File.ReadAllText(file).TrimEnd('\r', '\n');

    private static void Print(PipelinePlan plan, bool isDryRun, TextWriter text)
    {
        foreach (var finding in plan.Findings.OrderBy(finding => !finding.IsError))
        {
            text.WriteLine($"{(finding.IsError ? "error" : "warning")}: {finding.Problem}");
            text.WriteLine($"  Fix: {finding.Fix}");
        }
        text.WriteLine(plan.Exists ? $"pipeline {plan.Name} exists, and continues"
            : $"pipeline {plan.Name}: {plan.Tables.Count} {(plan.Tables.Count == 1 ? "table" : "tables")}"
                + (plan.SharedCapture is { } shared ? $", from the topics of connector {shared}" : ""));
        if (!isDryRun)
            return;
        Section("-- In the target, before the initial copy", plan.Before.Select(sql => sql + ";"));
        Section("-- In the target, after the initial copy", plan.After.Select(sql => sql + ";"));
        foreach (var properties in plan.Connectors)
            Section($"# Connector {properties["name"]}", properties.Select(it => $"{it.Key}={it.Value}"));
        Section("Dry run.", ["Nothing was changed."]);

        void Section(string title, IEnumerable<string> items)
        {
            if (items.SelectMany(item => item.Split('\n')).ToList() is [_, ..] lines)
                lines.Prepend(title).Prepend("").ToList().ForEach(text.WriteLine);
        }
    }

    private DocumentedCommand Build()
    {
        var command = new DocumentedCommand("replicate",
            "Copy a database to another database, cache, search index or lake, and keep the copy up to date.",
            "millrace replicate postgresql://app@db1/shop postgresql://loader@db2/shop --data ./data",
            "millrace replicate mysql://app@db1/shop postgresql://loader@db2/shop --exclude 'log_*' --dry-run")
        {
            _source, _target, _tables, _exclude, _mask, _name, _dryRun, _sourcePassword, _targetPassword,
            _ignoreCascades,
            _allowDrops, _skipped,
        };
        _server.AddTo(command);
        command.SetAction((result, _) => Failure.RunAsync(() => RunAsync(result)));
        return command;
    }

    private async Task<int> RunAsync(ParseResult result)
    {
        var (request, data) = (RequestOf(result), result.GetValue(_server.Data));

        // A dry run must neither create the directory nor start the pipelines in it.
        var scratch = data is not null && result.GetValue(_dryRun)
            ? Directory.CreateTempSubdirectory("millrace-") : null;
        try
        {
            return await _server.RunAsync(
                result, scratch?.FullName ?? data, (call, embedded) => ReplicateAsync(call, request, embedded));
        }
        finally
        {
            scratch?.Delete(recursive: true);
        }
    }

    /// <exception cref="UsageException">A URL is wrong, which needs no server to find out.</exception>
    private PipelineRequest RequestOf(ParseResult result)
    {
        var request = new PipelineRequest(result.GetValue(_source)!, result.GetValue(_target)!)
        {
            Name = result.GetValue(_name),
            Tables = Items(result.GetValue(_tables)),
            Exclude = Items(result.GetValue(_exclude)),
            Mask = Items(result.GetValue(_mask)),
            SourcePassword = Password("source", result.GetValue(_sourcePassword)),
            TargetPassword = Password("target", result.GetValue(_targetPassword)),
            IgnoreCascades = result.GetValue(_ignoreCascades),
            AllowDrops = result.GetValue(_allowDrops),
            SkipMigrations = Items(result.GetValue(_skipped)),
        };
        if (request.Tables.Concat(request.Exclude).Concat(request.Mask).Contains(""))
            throw new UsageException("A name in --tables, --exclude or --mask is empty.");
        try
        {
            _ = (DatabaseUrl.Parse("source", request.Source), DatabaseUrl.Parse("target", request.Target));
            return request;
        }
        catch (ConnectorException wrong)
        {
            throw new UsageException(wrong.Message);
        }
    }

    private async Task<int> ReplicateAsync(RestCall call, PipelineRequest request, EmbeddedServer? embedded)
    {
        var isDryRun = call.Value(_dryRun);
        var plan = await PipelineCommand.SendAsync<PipelinePlan>(
            call, HttpMethod.Post, $"pipelines?dry_run={isDryRun}", RestCall.ToObject(request));
        call.Answer.Show(plan, text => Print(plan, isDryRun, text));
        if (isDryRun)
            return plan.Findings.Any(finding => finding.IsError) ? ExitCode.Usage : ExitCode.Success;
        if (plan.Exists)
            await call.SendAsync(HttpMethod.Put, $"pipelines/{plan.Name}/resume");
        var progress = new PipelineProgress(call, plan.Name);
        if (embedded is null)
        {
            Console.Error.WriteLine("The server runs the pipeline, also if you interrupt this command.");
            return await progress.WatchAsync(untilCopied: true, CancellationToken.None);
        }

        Console.Error.WriteLine($"topics at {embedded.Kafka}, console at http://{embedded.Http}");
        try
        {
            return await progress.WatchAsync(untilCopied: false, embedded.Stopped);
        }
        catch (OperationCanceledException) when (embedded.Stopped.IsCancellationRequested)
        {
            return ExitCode.Success;
        }
        finally
        {
            Console.Error.WriteLine("Stopped. Run this command again to continue, or end the pipeline with "
                + $"'millrace pipeline delete {plan.Name} --data {call.Value(_server.Data)}'.");
            Console.Error.WriteLine(DatabaseUrl.Parse("source", request.Source).IsPostgres
                ? "Until then the source retains its WAL, which takes disk space."
                : "It can continue only while the source keeps its log from this moment on.");
        }
    }
}
