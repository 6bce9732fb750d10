using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Base;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Records;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Pipelines.Definitions;

namespace Millrace.Commands.Pipelines;

/// <summary>The options that <c>replicate</c> and <c>pipeline alter</c> share.</summary>
internal sealed partial class DefinitionOptions
{
    public const string TableList = "TABLE,...", ColumnList = "TABLE.COLUMN,...";

    private readonly Option<string[]> _tables =
        List("--tables", TableList, "Copy only these tables, each as TABLE or SCHEMA.TABLE, with * for any text.");

    private readonly Option<string[]> _exclude = List("--exclude", TableList, "Leave these tables out.");
    private readonly Option<string[]> _columns = List("--exclude-columns", ColumnList, "Leave these columns out.");
    private readonly Option<string[]> _mask = List("--mask", ColumnList, "Write *** in place of these text columns.");

    private readonly Option<string[]> _where = List("--where", "TABLE:CONDITION",
        "Copy only these rows of a table, such as \"orders:shop IN (1, 2) AND paid\". TABLE: alone copies all again.");

    private readonly Option<string[]> _cast = List("--cast", "RULE",
        "Between products: \"type NAME\" or \"column TABLE.COLUMN\", with \"to TYPE\" or \"using FUNCTION\". "
        + "\"defaults\" converts zero dates, tinyint(1) and NUL for PostgreSQL, and \"none\" removes all rules.");

    private readonly Option<string[]> _rename = List("--rename", "TABLE=NAME,...",
        "Give tables other names in the target. TABLE= alone restores the usual name.");

    private readonly Option<string[]> _skipped = List("--skip-migration", "ID,...",
        "Continue past a migration that has stopped the pipeline, after you have made it in the target.");

    private readonly Option<bool> _ignoreCascades = Flag("--ignore-cascades",
        "Accept a MySQL source with cascading foreign keys, although the target cannot follow them.");

    private readonly Option<bool> _allowDrops =
        Flag("--allow-drops", "Let the source's migrations drop tables, columns and partitions in the target.");

    private readonly Option<bool> _keepDropped = Flag("--keep-dropped",
        "Continue past dropped tables, columns and partitions, and keep them in a target that is not relational.");

    private readonly Option<bool> _allowCode =
        Flag("--allow-source-code", "Let the source's functions run in the target, also as its superuser.");

    private readonly Option<bool> _eventTrigger = Flag("--event-trigger",
        "Create an event trigger in a PostgreSQL source, so that migrations arrive within their transactions.");

    private readonly Option<bool> _adopt =
        Flag("--adopt", "Accept tables that have rows in the target, and replace or delete the rows that differ.");

    private readonly Option<bool> _lowerCase =
        Flag("--lower-case-names", "Give tables, columns, keys and indexes lower-case names in another product.");

    private readonly Option<bool> _noTopics = Flag("--no-topics", "Write no topics of change events for the tables.");

    private readonly Option<bool> _setIdentity = Flag("--set-replica-identity",
        "Give a replica identity to the tables of a PostgreSQL source that lack one, also to later tables.");

    private readonly Option<int?> _timeDigits = new("--time-digits")
    {
        Description = "From SQL Server: 6 cuts the seventh digit off the seconds of times, and 7 keeps it.",
        HelpName = "N",
    };

    private readonly Option<int?> _jobs =
        new("--jobs") { Description = "How many tables or ranges are copied at once; 4 by default.", HelpName = "N" };

    private readonly Option<int?> _applySessions = new("--apply-sessions")
    {
        Description = "How many sessions of a PostgreSQL target write a backlog at once; 1 by default.",
        HelpName = "N",
    };

    private readonly Option<long?> _maxCopyRate = new("--max-copy-rate")
    {
        Description = "How many rows a copy may read from the source each second; 0, the default, for no limit.",
        HelpName = "ROWS",
    };

    private readonly Option<string?> _onGap = Text("--on-gap", "stop|resync",
        "When the source's log lacks changes: stop, which is the default, or copy the tables again.");

    private readonly Option<string?> _onError = Text("--on-error", "stop|set-aside",
        "When the target refuses a row: stop, which is the default, or continue without that table.");

    private readonly Option<string?> _maxWal = Text("--max-source-wal", "SIZE",
        "Give up PostgreSQL's slot when it retains this much WAL, such as 20G; 0 for no limit.");

    private readonly Option<TimeSpan?> _verifyEvery = PositionText.Duration(
        "--verify-every", "Compare the target with the source in the background, such as every 12h; 0s for never.");

    private readonly Option<string?> _sourcePassword = PasswordFile("source");
    private readonly Option<string?> _targetPassword = PasswordFile("target");

    public static Option<string[]> List(string name, string items, string description) =>
        new(name) { Description = description, HelpName = items };

    public static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    public static Option<string?> Text(string name, string kind, string description) =>
        new(name) { Description = description, HelpName = kind };

    /// <summary>The items of an option that may be repeated, and may have several between commas.</summary>
    public static string[] Items(string[]? given) =>
    [
        .. (given ?? []).SelectMany(list => Separator().Split(list))
            .Select(item => item.Trim().Replace(@"\,", ",", StringComparison.Ordinal)),
    ];

    /// <summary>Only what is given, so that a server of an earlier release takes the options that it knows.</summary>
    public static JsonObject BodyOf(PipelineRequest request) => new(RestCall.ToObject(request)
        .Where(member => member.Value is not (null or JsonArray { Count: 0 }))
        .Select(member => KeyValuePair.Create(member.Key, member.Value?.DeepClone())));

    public void AddTo(Command command)
    {
        Option[] all =
        [
            _tables, _exclude, _columns, _mask, _sourcePassword, _targetPassword, _noTopics, _jobs, _maxCopyRate,
            _adopt, _onGap, _onError, _maxWal, _verifyEvery, _ignoreCascades, _allowDrops, _allowCode, _skipped, _where,
            _rename, _setIdentity, _cast, _timeDigits, _eventTrigger, _lowerCase, _keepDropped, _applySessions,
        ];
        Array.ForEach(all, command.Add);
    }

    /// <summary>Adds the options to a request.</summary>
    /// <exception cref="UsageException">A URL or value is wrong, which needs no server to find out.</exception>
    public PipelineRequest Read(ParseResult result, PipelineRequest own)
    {
        var (sourceFile, targetFile) = (result.GetValue(_sourcePassword), result.GetValue(_targetPassword));
        var request = own with
        {
            Tables = Items(result.GetValue(_tables)),
            Exclude = Items(result.GetValue(_exclude)),
            ExcludeColumns = Items(result.GetValue(_columns)),
            Mask = Items(result.GetValue(_mask)),
            Where = result.GetValue(_where) ?? [],
            Cast = result.GetValue(_cast) ?? [],
            Rename = Items(result.GetValue(_rename)),
            SkipMigrations = Items(result.GetValue(_skipped)),
            SourcePassword = Password("source", own.Source, sourceFile),
            TargetPassword = Password("target", own.Target, targetFile),
            SourcePasswordFile = sourceFile is null ? null : Path.GetFullPath(sourceFile),
            TargetPasswordFile = targetFile is null ? null : Path.GetFullPath(targetFile),
            IgnoreCascades = Given(_ignoreCascades),
            AllowDrops = Given(_allowDrops),
            KeepDropped = Given(_keepDropped),
            AllowSourceCode = Given(_allowCode),
            EventTrigger = Given(_eventTrigger),
            Adopt = Given(_adopt),
            LowerCaseNames = Given(_lowerCase),
            NoTopics = Given(_noTopics),
            SetReplicaIdentity = Given(_setIdentity),
            Jobs = result.GetValue(_jobs),
            ApplySessions = result.GetValue(_applySessions),
            MaxCopyRate = result.GetValue(_maxCopyRate),
            TimeDigits = result.GetValue(_timeDigits),
            OnGap = result.GetValue(_onGap),
            OnError = result.GetValue(_onError),
            MaxSourceWalBytes = result.GetValue(_maxWal) is { } size ? BytesOf(size) : null,
            VerifyEveryMs = (long?)result.GetValue(_verifyEvery)?.TotalMilliseconds,
        };
        try
        {
            request.Check();
            new DefinitionRequest(request).Check();
            return request;
        }
        catch (ConnectorException wrong)
        {
            throw new UsageException(wrong.Message);
        }

        bool? Given(Option<bool> flag) => result.GetResult(flag) is { Implicit: false } ? result.GetValue(flag) : null;
    }

    /// <summary>Adds what the user's variables and files say, because a server reads none of its own.</summary>
    public static string? Completed(string role, string? url, string? password = null)
    {
        var given = new GivenUrl(role, url, password is not null, EnvironmentSettings.CommandCompatibility());
        given.PrintNotes();
        return given.Url;
    }

    private static long BytesOf(string size) => ByteSize.TryParse(size, out var bytes) ? bytes
        : throw new UsageException($"--max-source-wal {size}: give a size such as 500M or 20G.");

    private static string VariableOf(string role) => $"MILLRACE_{role.ToUpperInvariant()}_PASSWORD";

    public static Option<string?> PasswordFile(string role) => Text(
        $"--{role}-password-file", "FILE",
        $"A file with the {role}'s password, if its URL has none. [${VariableOf(role)}]");

    public static string? Password(string role, string? url, string? file)
    {
        if (file is null)
            return url is null ? null : Terminal.Variable(VariableOf(role));
        var password = File.ReadAllText(file).TrimEnd('\r', '\n');
        if (password is "" or [.., ' ' or '\t'])
            Console.Error.WriteLine($"warning: {file} "
                + (password is "" ? "is empty" : "ends in white space, which counts as a part of the password"));
        return password;
    }

    [GeneratedRegex(@"(?<!\\),")]
    private static partial Regex Separator();
}
