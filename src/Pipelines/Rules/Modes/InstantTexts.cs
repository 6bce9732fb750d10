using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// Spells times as ISO 8601. It keeps the last two, because the versions that one transaction ends and begins
/// alternate. Thread-safe: a race costs only a second spelling.
/// </summary>
internal sealed class InstantTexts
{
    private const long MicrosPerSecond = 1_000_000, NanosPerMicro = 1000;

    private Spelled? _last;
    private Spelled? _earlier;

    public Value Of(long micros)
    {
        var (last, earlier) = (_last, _earlier);
        if (last?.Micros == micros)
            return last.Text;
        var found = earlier?.Micros == micros ? earlier : new Spelled(micros, Spell(micros));
        (_last, _earlier) = (found, last);
        return found.Text;
    }

    private static Value Spell(long micros) => Value.Of(new Temporal(LogicalKind.ZonedTimestamp,
        micros / MicrosPerSecond, (int)(micros % MicrosPerSecond * NanosPerMicro), OffsetSeconds: 0).ToString());

    private sealed record Spelled(long Micros, Value Text);
}
