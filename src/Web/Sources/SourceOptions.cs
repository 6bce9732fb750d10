using System.Text.RegularExpressions;
using Millrace.Pipelines.Definitions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

/// <summary>The options of a source are those of a pipeline's commands, with underscores.</summary>
internal static partial class SourceOptions
{
    /// <summary>A condition may have commas, so this option is repeated instead.</summary>
    private const string Filter = "where";

    private static readonly string[] OfAll =
    [
        "password", "exclude", "mask", "exclude_columns", Filter, "rename", "ignore_cascades", "event_trigger",
        "set_replica_identity", "jobs", "max_copy_rate", "on_gap", "on_error", "max_source_wal",
    ];

    private static readonly string[] OfChanges =
        ["url", "tables", "include", "unmask", "include_columns", "move_rules", "overwrite_target", "dry_run"];

    public static PipelineRequest Of(CreateSource statement)
    {
        var request = Of(statement.Options, OfAll);
        return request with
        {
            Source = statement.Url,
            Tables = [.. statement.Tables.Select(it => it.Table.Text)],
            Exclude = [.. statement.Except.Select(it => it.Text), .. request.Exclude],
        };
    }

    public static PipelineRequest Of(AlterSource statement) => Of(statement.Options,
        statement.Verb == SourceVerb.Resync ? ["tables", "overwrite_target"] : [.. OfAll, .. OfChanges]);

    /// <summary>Replaces the commands and options in a pipeline's message with the statements of a source.</summary>
    public static string Reword(string text, string source) => CommandOrOption().Replace(text, found =>
    {
        var name = SqlType.Quote(source);
        if (found.Groups["reader"].Success)
            return $"source {name}";
        if (found.Groups["alone"] is { Success: true, Value: var alone })
            return OfAll.Concat(OfChanges).Contains(NameOf(alone)) ? $"the option {NameOf(alone)}" : found.Value;
        var options = string.Join(", ", found.Groups["option"].Captures.Zip(found.Groups["value"].Captures,
            (option, value) => $"{NameOf(option.Value)} = {LiteralOf(value.Value)}"));
        return $"ALTER SOURCE {name} " + found.Groups["verb"].Value switch
        {
            "alter" => $"SET ({options});",
            "resync" => options.Length == 0 ? "RESYNC;" : $"RESYNC WITH ({options});",
            _ => "REFRESH;",
        };
    }).Replace("resume the pipeline", $"run ALTER SOURCE {SqlType.Quote(source)} REFRESH;", StringComparison.Ordinal)
        .Replace(";. ", "; ", StringComparison.Ordinal);

    private static string NameOf(string option) => option == "source" ? "url" : option.Replace('-', '_');

    private static string LiteralOf(string argument) => argument.Trim() switch
    {
        "" => "true",
        ['"', .. var quoted, '"'] => SqlText.Quote(Escaped().Replace(quoted, "$1")),
        var plain => SqlText.Quote(plain),
    };

    private static PipelineRequest Of(IReadOnlyList<Option> given, string[] known)
    {
        var isFilter = given.ToLookup(option => option.Name.Text == Filter);
        var options = new Options(isFilter[false].Concat(isFilter[true].Take(1)), known);
        return new PipelineRequest(options.Text("url"))
        {
            SourcePassword = options.Text("password"),
            OverwriteTarget = options.Flag("overwrite_target"),
            Tables = options.List("tables"),
            Exclude = options.List("exclude"),
            Include = options.List("include"),
            Mask = options.List("mask"),
            Unmask = options.List("unmask"),
            ExcludeColumns = options.List("exclude_columns"),
            IncludeColumns = options.List("include_columns"),
            Where = [.. isFilter[true].Select(option => option.Value)],
            MoveRules = options.List("move_rules"),
            IgnoreCascades = options.Flag("ignore_cascades"),
            EventTrigger = options.Flag("event_trigger"),
            SetReplicaIdentity = options.Flag("set_replica_identity"),
            Jobs = (int?)options.Value("jobs", SqlType.Integer)?.Long,
            MaxCopyRate = options.Value("max_copy_rate", SqlType.Integer)?.Long,
            OnGap = options.Choice("on_gap", PipelineOptions.Stop, PipelineOptions.Resync),
            OnError = options.Choice("on_error", PipelineOptions.Stop, PipelineOptions.SetAside),
            MaxSourceWalBytes = options.Text("max_source_wal") is not { } size ? null
                : Base.ByteSize.TryParse(size, out var bytes) ? bytes
                : throw options.Invalid("max_source_wal", "must be a size such as '500M' or '20G'"),
        };
    }

    [GeneratedRegex(@"'millrace pipeline (?<verb>alter|resync|resume) [^\s']+"
        + """( --(?<option>[a-z-]+)(?<value> "(?>\\.|[^"\\])*"| (?!--)[^\s']+|))*'"""
        + $@"|(?<reader>pipeline {SqlSource.ReaderPrefix}\w+)|(?<!'millrace [^']*|\S)--(?<alone>[a-z-]+)")]
    private static partial Regex CommandOrOption();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escaped();
}
