using System.Runtime.InteropServices;
using System.Text.Json;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Rewrites the JSON of the rows or keys of one schema. Clear columns keep their bytes. Owned by one task.
/// Invariant: a value that its rule cannot take is refused, and neither the message nor a cause has it.
/// </summary>
internal sealed class PseudonymRow(PseudonymRules rules, PseudonymKey key, string table, Schema schema)
{
    private static readonly int EpochDay = new DateOnly(1970, 1, 1).DayNumber;

    private readonly JsonOutput _document = new();
    private readonly Dictionary<string, JsonMask> _masks = [];

    /// <summary>A column without a rule is excluded.</summary>
    private readonly Dictionary<string, (PseudonymRule? Rule, DataType Type)> _hidden = (schema.Fields ?? [])
        .Where(it => rules.Hides(table, it.Name))
        .ToDictionary(it => it.Name, it => (rules.RuleOf(table, it.Name), DataType.Of(it.Schema)));

    public Schema Schema => schema;

    public bool IsClear => _hidden.Count == 0;

    /// <exception cref="TableRefusedException">Two keys of this schema could become one.</exception>
    public void RequireDistinct()
    {
        if (_hidden.FirstOrDefault(it => it.Value.Rule?.NeedsKey != true).Key is { } column)
            throw Refusal(column, "is in the key, where its rule would merge rows");
    }

    /// <param name="unchanged">The fields whose values an update lacks.</param>
    /// <param name="old">Null for a new row or a key.</param>
    public void Write(JsonElement row, string[] unchanged, OldRow? old, JsonOutput output)
    {
        output.Raw((byte)'{');
        var start = output.Length;
        foreach (var member in row.EnumerateObject())
        {
            var name = member.Name;
            if (_hidden.TryGetValue(name, out var column) && column.Rule is null)
                continue;
            output.Raw(output.Length == start ? ""u8 : ","u8);
            output.String(name);
            output.Raw((byte)':');
            if (column.Rule is not { } rule || member.Value.ValueKind == JsonValueKind.Null)
                output.Raw(JsonMarshal.GetRawUtf8Value(member.Value));
            else if (unchanged.Contains(name))
                output.String(ChangeReader.DefaultPlaceholder);
            else if (unchanged.Contains(rule.Argument))
                throw Refusal(name, $"cannot be shifted, because an update lacks the large value of {rule.Argument}");
            else
                WriteValue(member, rule, row, old, output);
        }
        output.Raw((byte)'}');
    }

    /// <summary>Whether a header may keep the source's text of a value that its field does not hold.</summary>
    public bool KeepsVerbatim(string name, string text)
    {
        if (!_hidden.TryGetValue(name, out var column))
            return true;
        if (column.Rule is not null && !(column.Type.IsTemporal && text is "infinity" or "-infinity"))
            throw Refusal(name, $"has a value that '{column.Rule.Action}' cannot take");
        return column.Rule is not null;
    }

    private static string TextOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number ? value.GetRawText() : value.GetString() ?? "";

    private static Temporal Cut(Temporal time, string unit)
    {
        var date = DateOnly.FromDayNumber(checked((int)(time.Days + EpochDay)));
        var first = unit == PseudonymRule.Day ? date
            : new DateOnly(date.Year, unit == PseudonymRule.Month ? date.Month : 1, 1);
        return time with { Seconds = (first.DayNumber - EpochDay) * Temporal.SecondsPerDay, Nanos = 0 };
    }

    private void WriteValue(JsonProperty member, PseudonymRule rule, JsonElement row, OldRow? old, JsonOutput output)
    {
        try
        {
            if (rule.Method == PseudonymRule.Hmac)
                output.String(key.PseudonymOf(TextOf(member.Value)));
            else if (rule.Method == PseudonymRule.Mask)
                WriteDocument(TextOf(member.Value), rule.Argument, output);
            else
                WriteDate(member, rule, row, old, output);
        }
        catch (JsonException) when (old is not null)
        {
            output.String("{}");
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException
            or OverflowException or ArgumentException or KeyNotFoundException)
        {
            throw Refusal(member.Name, $"has a value that '{rule.Action}' cannot take");
        }
    }

    private void WriteDocument(string text, string paths, JsonOutput output)
    {
        if (!_masks.TryGetValue(paths, out var mask))
            _masks[paths] = mask = new JsonMask(paths);
        _document.Clear();
        mask.Write(text, _document);
        output.String(_document.Written);
    }

    private void WriteDate(JsonProperty member, PseudonymRule rule, JsonElement row, OldRow? old, JsonOutput output)
    {
        var (type, value) = (_hidden[member.Name].Type, member.Value);
        var isCounted = value.ValueKind == JsonValueKind.Number;
        var time = type.ReadTemporal(isCounted ? Value.Of(value.GetInt64()) : Value.Of(value.GetString()));
        if (time.Infinity != 0)
        {
            output.Raw(JsonMarshal.GetRawUtf8Value(value));
            return;
        }

        // Everyone knows the filler of an old row, so shifting it would reveal the person's shift.
        time = time.ToUtc();
        if (old?.IsFiller(schema, member.Name, isZero: time is { Seconds: 0, Nanos: 0 }) == true)
            time = time with { Seconds = 0, Nanos = 0 };
        else if (rule.Method == PseudonymRule.Shift)
            time = Shift(time, person: TextOf(row.GetProperty(rule.Argument)));
        else
            time = Cut(time, rule.Method);
        if (isCounted)
            output.Long(checked((long)(time.TotalNanos / type.NanosPerUnit)));
        else
            output.String(time.ToString());
    }

    private Temporal Shift(Temporal time, string person) =>
        time with { Seconds = time.Seconds - key.ShiftOf(person) * Temporal.SecondsPerDay };

    private TableRefusedException Refusal(string column, string problem) =>
        new(table, $"{table}.{column} {problem}. First change that in the source, or change the column's rule");
}
