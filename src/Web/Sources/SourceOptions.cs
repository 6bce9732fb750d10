using Millrace.Connect;
using Millrace.Pipelines.Definitions;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

/// <summary>The options of a source are those of a pipeline's commands, with underscores.</summary>
internal static class SourceOptions
{
    private static readonly PipelineOption[] All = [.. PipelineOption.All.Where(it => it.SqlName is not null)];
    private static readonly PipelineOption Tables = PipelineOption.Of(nameof(PipelineRequest.Tables));
    private static readonly PipelineOption Overwrite = PipelineOption.Of(nameof(PipelineRequest.OverwriteTarget));

    /// <summary>The catalog has a source's names for its tables.</summary>
    private static readonly PipelineOption Rename = PipelineOption.Of(nameof(PipelineRequest.Rename));

    /// <summary>It has decided the names and the meaning of a source's tables, so it cannot change.</summary>
    private static readonly PipelineOption Defaults = PipelineOption.Of(nameof(PipelineRequest.Compatibility));

    public static PipelineRequest Of(CreateSource statement)
    {
        var request = Of(statement.Options, All.Where(it => !it.IsOfChange && it != Tables), "password",
            SourceStatements.NativeOption);
        return request with
        {
            Source = statement.Url,
            Tables = [.. statement.Tables.Select(it => it.Table.Text)],
            Exclude = [.. statement.Except.Select(it => it.Text), .. request.Exclude],
        };
    }

    public static PipelineRequest Of(AlterSource statement) => statement.Verb == SourceVerb.Resync
        ? Of(statement.Options, [Tables, Overwrite])
        : Of(statement.Options, All.Where(it => it != Defaults), "password", "url", "dry_run");

    /// <summary>A pipeline's message with the statements and options of a source.</summary>
    public static string Reword(Remedy message, string source) =>
        Respell(message.Render(command => StatementOf(command, source)));

    public static string Reword(Finding finding, string source) =>
        Reword($"{finding.Problem}\n  Fix: " + finding.Remedy, source);

    /// <summary>The same for a text whose commands are statements already.</summary>
    public static string Respell(string text) =>
        PipelineOption.Respell(text, option => option.SqlName is { } name ? $"the option {name}" : null)
            .Replace(";. ", "; ", StringComparison.Ordinal);

    public static string StatementOf(RemedyCommand command, string source)
    {
        var options = string.Join(", ", command.Options.Select(
            it => $"{NameOf(it.Name)} = {(it.Value is { } value ? SqlText.Quote(value) : "true")}"));
        return command.Verb switch
        {
            RemedyCommand.Alter => $"{Altering(source)} SET ({options});",
            RemedyCommand.Resync when options.Length > 0 => $"{Altering(source)} RESYNC WITH ({options});",
            RemedyCommand.Resync => $"{Altering(source)} RESYNC;",
            RemedyCommand.Resume => $"{Altering(source)} REFRESH;",
            _ => command.Quoted(),
        };

        static string NameOf(string option) => option == "--source" ? "url" : option[2..].Replace('-', '_');
    }

    private static string Altering(string source) => $"ALTER SOURCE {SqlType.Quote(source)}";

    private static PipelineRequest Of(
        IReadOnlyList<Option> given, IEnumerable<PipelineOption> known, params string[] further)
    {
        var declared = known.ToDictionary(option => option.SqlName ?? "");
        var repeated = given.Where(it => declared.GetValueOrDefault(it.Name.Text)?.Kind == OptionKind.Texts)
            .ToLookup(it => it.Name.Text, it => it.Value);
        var options = new Options(given.Where(it => !repeated.Contains(it.Name.Text)), [.. further, .. declared.Keys]);
        var request = new PipelineRequest(options.Text("url")) { SourcePassword = options.Text("password") };
        return declared.Where(it => it.Value != Rename)
            .Aggregate(request, (sofar, it) => it.Value.With(sofar, ValueOf(it.Key, it.Value)));

        object? ValueOf(string name, PipelineOption option) => option.Kind switch
        {
            OptionKind.Flag => options.Flag(name),
            OptionKind.Choice => options.Choice(name, [.. option.Choices]),
            OptionKind.Names => options.List(name),
            OptionKind.Texts => repeated[name].ToArray(),
            OptionKind.Size => options.Text(name) is { } size ? BytesOf(name, size) : null,
            _ => options.Value(name, SqlType.Integer)?.Long,
        };

        long BytesOf(string name, string size) => Base.ByteSize.TryParse(size, out var bytes) ? bytes
            : throw options.Invalid(name, "must be a size such as '500M' or '20G'");
    }
}
