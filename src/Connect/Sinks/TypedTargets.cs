using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks;

/// <summary>What lakes and warehouses share: they have types for decimals, dates and times, but few others.</summary>
public static class TypedTargets
{
    private const long NanosPerDay = Temporal.SecondsPerDay * Temporal.NanosPerSecond;
    private const long NanosPerMillisecond = 1_000_000;

    /// <summary>Why a keyed target refuses a record whose row it lacks.</summary>
    public const string NoStoredRow = "the record lacks this unchanged TOAST value, and the table has no row to keep "
        + "it from. Set REPLICA IDENTITY FULL on the source table, and have the source send the row again with an "
        + "incremental snapshot";

    /// <summary>Why columns refuse an unchanged value below the row, where no column can name it.</summary>
    public const string NestedUnchanged = "the record lacks this unchanged TOAST value, which a transform has moved "
        + "into a struct. Set REPLICA IDENTITY FULL on the source table";

    /// <summary>
    /// <see cref="Fit.Require"/>, except that the unit of a time in a column of numbers is a guess: it changes with
    /// the source's type and mode, and the column does not record it.
    /// </summary>
    /// <exception cref="ConversionException">The value needs a loss that is not allowed.</exception>
    public static void Require(DataType from, Value value, DataType to, Loss allowed)
    {
        RequireKind(from, to, allowed);
        if (to.IsNumeric && !allowed.HasFlag(Loss.Guess) && value.Kind == DataKind.Integer
            && from.Kind is LogicalKind.Date or LogicalKind.Time or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp)
            throw new ConversionException(from, to, Loss.Guess);
        Fit.Require(from, value, to, allowed);
    }

    /// <summary>
    /// A document's column has the type of the field's first value. A later value of another kind is not converted to
    /// it, which would store "01067" as 1067, or true as 1. Text holds every kind.
    /// </summary>
    /// <exception cref="ConversionException">The value would change its kind, and guesses are not allowed.</exception>
    public static void RequireKind(DataType from, DataType to, Loss allowed)
    {
        if (!from.KeepsKind || allowed.HasFlag(Loss.Guess))
            return;
        var changesKind = to switch
        {
            { IsNumeric: true } => !from.IsNumeric,
            { IsTemporal: true } => !from.IsTemporal,
            _ => to.Kind is LogicalKind.Boolean or LogicalKind.Bytes && from.Kind != to.Kind,
        };
        if (changesKind)
            throw new ConversionException(from, to, Loss.Guess);
    }

    /// <summary>A field's logical type if such targets have it, and else the type of its representation.</summary>
    public static DataType TypeOf(Schema schema) => schema.Logical.Kind switch
    {
        LogicalKind.Date or LogicalKind.Time or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp => schema.Logical,
        LogicalKind.Decimal when schema.Type != "string" => schema.Logical,
        _ => new Schema(schema.Type).Logical,
    };

    /// <summary>
    /// Reads a value that <see cref="Fit"/> has accepted for a date or time. If guesses are allowed, a plain number
    /// counts days for a date and milliseconds otherwise, as in Kafka Connect.
    /// </summary>
    /// <exception cref="FormatException">The value is no such time.</exception>
    public static Temporal ReadTime(DataType from, Value value, DataType to, Loss allowed)
    {
        if (value.Kind != DataKind.Integer || from.IsTemporal)
            return from.ReadTemporal(value);
        var guessed = new DataType(to.Kind)
        {
            NanosPerUnit = to.Kind == LogicalKind.Date ? NanosPerDay : NanosPerMillisecond,
        };
        Fit.Require(guessed, value, to, allowed);
        return guessed.ReadTemporal(value);
    }

    /// <summary>The message of a refusal, with the loss to allow if one would let the value pass.</summary>
    public static string ReasonOf(Exception refusal) => refusal is ConversionException { Loss: < Loss.Overflow } unfit
        ? $"{unfit.Message}; {Losses.RemedyFor(unfit.Loss).TrimEnd(',')}" : refusal.Message;

    /// <summary>The same for files, whose types the user does not choose.</summary>
    public static string ReasonInFilesOf(Exception refusal) => refusal is not ConversionException unfit
        ? refusal.Message
        : $"{unfit.Message}; {Losses.RemedyFor(unfit.Loss, "use a transform or JsonFormat").TrimEnd(',')}";

    /// <summary>Reads a value that <see cref="Fit"/> has accepted for bytes. Other text is taken for Base64.</summary>
    public static ReadOnlyMemory<byte> ReadBytes(DataType from, Value value) =>
        from.Kind is LogicalKind.Json or LogicalKind.Xml ? value.Utf8 : value.AsBytes;
}
