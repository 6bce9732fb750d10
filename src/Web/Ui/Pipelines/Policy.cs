using System.Globalization;
using Millrace.Connect;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Targets;
using static Millrace.Pipelines.Definitions.PipelineOptions;

namespace Millrace.Web.Ui.Pipelines;

/// <summary>An option of a pipeline as a field of its form. An empty value stands for the default.</summary>
/// <param name="Option">As the commands and the checks' messages name it.</param>
/// <param name="Example">Null for a check box, whose value is <see cref="On"/> or empty.</param>
internal sealed record Policy(string Option, string Label, string? Example,
    Func<PipelineOptions, string> Read, Func<PipelineRequest, string, PipelineRequest> Write)
{
    public const string On = "on";
    private const double MiB = 1 << 20, HourMs = TimeSpan.MillisecondsPerHour;

    public static IReadOnlyList<Policy> All { get; } =
    [
        // This consent is for the tables of one request, so the form never repeats it.
        Flag("--adopt", "Replace rows that the target has already", _ => false, (it, on) => it with { Adopt = on }),
        Flag("--allow-drops", "Follow migrations that drop data",
            it => it.AllowDrops, (it, on) => it with { AllowDrops = on }),
        Flag("--keep-dropped", "Keep what the source drops",
            it => it.KeepDropped, (it, on) => it with { KeepDropped = on }),
        Flag("--set-replica-identity", "Give the source's keyless tables a replica identity",
            it => it.SetReplicaIdentity, (it, on) => it with { SetReplicaIdentity = on }),
        Flag("--allow-source-code", "Let the source's functions run as the target's user",
            it => it.AllowSourceCode, (it, on) => it with { AllowSourceCode = on }),
        Flag("--event-trigger", "Mark migrations with a trigger in the source",
            it => it.EventTrigger, (it, on) => it with { EventTrigger = on }),
        Flag("--ignore-cascades", "The foreign keys' actions never run in the source",
            it => it.IgnoreCascades, (it, on) => it with { IgnoreCascades = on }),
        Flag("--lower-case-names", "Write identifiers in lower case",
            it => it.LowerCaseNames, (it, on) => it with { LowerCaseNames = on }),
        Flag("--no-topics", "Write no topics", it => it.NoTopics, (it, on) => it with { NoTopics = on }),
        Flag("--on-error set-aside", "Continue without a table that the target refuses",
            it => it.OnError == SetAside, (it, on) => it with { OnError = on ? SetAside : Stop }),
        Flag("--on-gap resync", "Copy again when the source has lost its log",
            it => it.OnGap == Resync, (it, on) => it with { OnGap = on ? Resync : Stop }),
        new("--jobs", "Parallel copies", $"{PipelineSettings.DefaultJobs}",
            it => $"{it.Jobs}", (it, text) => it with { Jobs = Whole(text) ?? PipelineSettings.DefaultJobs }),
        new("--apply-sessions", "Sessions for a backlog", "1",
            it => $"{it.ApplySessions}", (it, text) => it with { ApplySessions = Whole(text) ?? 1 }),
        new("--max-copy-rate", "Copied rows per second", "no limit",
            it => $"{it.MaxCopyRate}", (it, text) => it with { MaxCopyRate = Whole(text) ?? 0 }),
        new("--max-source-wal", "WAL limit in MiB", "no limit",
            it => $"{it.MaxSourceWalBytes / MiB}", (it, text) => it with { MaxSourceWalBytes = Scaled(text, MiB) }),
        new("--verify-every", "Hours between comparisons", "never",
            it => $"{it.VerifyEveryMs / HourMs}", (it, text) => it with { VerifyEveryMs = Scaled(text, HourMs) }),
        new("--time-digits", "Digits of a second", "6 or 7",
            it => $"{it.TimeDigits}", (it, text) => it with { TimeDigits = Whole(text) ?? 7 }),
        new("--cast", "Add a cast rule", "type tinyint(1) to boolean",
            _ => "", (it, text) => it with { Cast = [text] }),
    ];

    /// <exception cref="ConnectorException">The value is not valid.</exception>
    public PipelineRequest AddTo(PipelineRequest request, string value)
    {
        try
        {
            return Write(request, value);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw new ConnectorException($"'{value}' is not possible for {Option}", "give a number without a unit", e);
        }
    }

    private static Policy Flag(string option, string label,
        Func<PipelineOptions, bool?> read, Func<PipelineRequest, bool, PipelineRequest> write) =>
        new(option, label, Example: null, it => read(it) == true ? On : "", (it, text) => write(it, text == On));

    private static int? Whole(string text) => text.Length == 0 ? null : int.Parse(text, CultureInfo.InvariantCulture);

    private static long Scaled(string text, double unit) => text.Length == 0 ? 0
        : checked((long)(double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture) * unit));
}
