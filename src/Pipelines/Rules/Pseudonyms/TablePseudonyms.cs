using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Applies --pseudonym and --allow-columns to the keys, rows and migrations of one table. Pure.
/// Invariant: a value that its rule cannot take is refused, and neither the message nor a cause has it.
/// </summary>
/// <param name="keyOf">Asked only for a value, so that a caller without the secret can describe the table.</param>
internal sealed class TablePseudonyms(PseudonymRules rules, Func<PseudonymKey> keyOf, string table)
{
    private static readonly int EpochDay = new DateOnly(1970, 1, 1).DayNumber;

    /// <summary>By the schemas of rows and keys.</summary>
    private readonly ConditionalWeakTable<Schema, Shape> _shapes = [];

    public DescribedTable Describe(DescribedTable described) => rules.Apply(described);

    public bool Hides(string column) => rules.Hides(table, column);

    public bool Excludes(string column) => rules.Excludes(table, column);

    public bool HidesAnyOf(Schema row) => !ShapeOf(row).IsClear;

    /// <summary>Gives a column's values the form by which the target finds their rows; null if it has none.</summary>
    public Func<string, string>? IdentityOf(string column) => rules.ActionOf(table, column) switch
    {
        null => text => text,
        PseudonymRule.Hmac when rules.FormOf(table, column) is var form and not TextForms.Encoded =>
            text => keyOf().PseudonymOf(CanonicalText.Of(text, form)),
        _ => null,
    };

    /// <exception cref="TableRefusedException">A value needs the user.</exception>
    public TypedChange Apply(TypedChange change)
    {
        if (change.HasOtherForm)
            throw new TableRefusedException(table, $"a change of {table} has a form that cannot have pseudonyms");
        if (change.Migration is { } migration && (rules.Concerns(migration.Before) || rules.Concerns(migration.After)))
            change = change with { Migration = rules.Apply(migration) };

        // A tombstone does not show whether its table has hidden columns.
        if (!change.IsTombstone && ((change.Row ?? change.Key?.Schema) is not { } schema || !HidesAnyOf(schema)))
            return change;
        return change with
        {
            Row = change.Row is { } row ? ShapeOf(row).Shown : null,
            Key = KeyOf(change.Key),
            OtherKey = KeyOf(change.OtherKey),
            Before = RowOf(change.Before, oldOf: change),
            After = RowOf(change.After, oldOf: null),

            // An application may name the person there.
            Headers = change.HasHeader(ContextHeaders.Context)
                ? [.. change.Headers.Where(it => it.Key != ContextHeaders.Context)] : change.Headers,
        };
    }

    /// <summary>Whether the source has put a filler into a required column of an old row.</summary>
    private static bool IsFiller(TypedChange change, Column column, Temporal time)
    {
        if (column.Field.Schema.Optional || change.Key?.Schema.IndexOf(column.Field.Name) >= 0)
            return false;

        // The filler of a column without a default is 1970-01-01.
        return !change.HasSentOldValue(column.Place) ?? time is { Seconds: 0, Nanos: 0 };
    }

    /// <summary>Whether a value that no event's type holds stands for no date at all, and so is no secret.</summary>
    private static bool IsNoDate(string verbatim) =>
        verbatim is "infinity" or "-infinity" || verbatim.StartsWith("0000-00-00", StringComparison.Ordinal);

    private static Temporal Cut(Temporal time, string unit)
    {
        var date = DateOnly.FromDayNumber(checked((int)(time.Days + EpochDay)));
        var first = unit == PseudonymRule.Day ? date
            : new DateOnly(date.Year, unit == PseudonymRule.Month ? date.Month : 1, 1);
        return time with { Seconds = (first.DayNumber - EpochDay) * Temporal.SecondsPerDay, Nanos = 0 };
    }

    private Shape ShapeOf(Schema given) => _shapes.GetOrAdd(given, static (row, self) => self.NewShape(row), this);

    private Shape NewShape(Schema given)
    {
        var fields = given.Fields ?? [];
        var columns = fields
            .Select((it, place) => new Column(it, place, rules.RuleOf(table, it.Name), rules.FormOf(table, it.Name)))
            .ToArray();
        return new Shape(rules.Apply(table, given), Array.FindAll(columns, it => !Excludes(it.Field.Name)))
        {
            Given = columns,
            IsClear = !fields.Any(it => Hides(it.Name)),
            Merging = fields.Select(it => it.Name)
                .FirstOrDefault(name => Hides(name) && rules.RuleOf(table, name)?.NeedsKey != true),
        };
    }

    private Struct? KeyOf(Struct? given) => given is not null && ShapeOf(given.Schema).Merging is { } column
        ? throw Refusal(column, "is in the key, where its rule would merge rows")
        : RowOf(given, oldOf: null);

    /// <param name="oldOf">The change whose old row this is; null for a new row or a key.</param>
    private Struct? RowOf(Struct? row, TypedChange? oldOf)
    {
        if (row is null || ShapeOf(row.Schema) is not { IsClear: false } shape)
            return row;
        var values = new Value[shape.Columns.Length];
        for (var i = 0; i < values.Length; i++)
        {
            var column = shape.Columns[i];
            var value = row.Values[column.Place];
            var stays = value.IsNull || value.IsUnchanged;
            values[i] = column.Rule is not { } rule || stays ? value : Hidden(row, column, rule, oldOf);
        }
        return new Struct(shape.Shown, values);
    }

    private Value Hidden(Struct row, Column column, PseudonymRule rule, TypedChange? oldOf)
    {
        var value = row.Values[column.Place];
        try
        {
            return rule.Method switch
            {
                PseudonymRule.Hmac => keyOf().PseudonymOf(
                    value.Kind == DataKind.String && column.IsPlain ? value : Value.Of(column.TextOf(value))),
                _ when value.Verbatim is { } text =>
                    column.Type.IsTemporal && IsNoDate(text) ? value : throw new FormatException(),
                PseudonymRule.Mask => column.Mask.Apply(value.Utf8, isFillerPossible: oldOf is not null),
                _ => DateOf(row, column, rule, oldOf),
            };
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException or OverflowException
            or ArgumentException)
        {
            throw Refusal(column.Field.Name, $"has a value that '{rule.Action}' cannot take");
        }
    }

    private Value DateOf(Struct row, Column column, PseudonymRule rule, TypedChange? oldOf)
    {
        var value = row.Values[column.Place];
        var time = column.Type.ReadTemporal(value);
        if (time.Infinity != 0)
            return value;

        // Everyone knows the filler of an old row, so shifting it would reveal the person's shift.
        time = time.ToUtc();
        if (oldOf is not null && IsFiller(oldOf, column, time))
            time = time with { Seconds = 0, Nanos = 0 };
        else if (rule.Method == PseudonymRule.Shift)
            time = time with { Seconds = time.Seconds - ShiftOf(row, column, rule.Argument) * Temporal.SecondsPerDay };
        else
            time = Cut(time, rule.Method);
        return value.Kind == DataKind.Integer ? Value.Of(checked((long)(time.TotalNanos / column.Type.NanosPerUnit)))
            : Value.Of(time.ToString());
    }

    /// <param name="person">The column that identifies the person.</param>
    private int ShiftOf(Struct row, Column date, string person) =>
        row.Schema.IndexOf(person) is >= 0 and var place && row.Values[place] is { IsUnchanged: false } value
            ? keyOf().ShiftOf(ShapeOf(row.Schema).Given[place].TextOf(value))
            : throw Refusal(date.Field.Name, $"cannot be shifted, because a change lacks the value of {person}");

    private TableRefusedException Refusal(string column, string problem) =>
        new(table, $"{table}.{column} {problem}. First change that in the source, or change the column's rule");

    /// <param name="Shown">The schema that the target gets.</param>
    /// <param name="Columns">One for each of its fields.</param>
    private sealed record Shape(Schema Shown, Column[] Columns)
    {
        /// <summary>One for each field of the source.</summary>
        public required Column[] Given { get; init; }

        public bool IsClear { get; init; }

        /// <summary>A column whose rule could make one key of two; null if there is none.</summary>
        public string? Merging { get; init; }
    }

    /// <param name="Place">In the source's row.</param>
    /// <param name="Rule">Null if it stays clear.</param>
    /// <param name="Form">One of <see cref="TextForms"/>.</param>
    private sealed record Column(Field Field, int Place, PseudonymRule? Rule, string Form)
    {
        public DataType Type { get; } = DataType.Of(Field.Schema);

        public bool IsPlain { get; } = Form == TextForms.Plain;

        public JsonMask Mask => field ??= new JsonMask(Rule?.Argument ?? "");

        public string TextOf(Value value) => CanonicalText.Of(value, Type, Form);
    }
}
