using Millrace.Connect;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Selftests;

/// <summary>
/// The steps for types and for the declared limits, each with tables of its own. A value within a limit must arrive as
/// it is, in a copy and in a change. One beyond a limit may be refused, but never changed.
/// </summary>
internal sealed class ValueSteps(SampleRun run, SampleCheck check, TargetLimits limits)
{
    private const int MaxSampleBytes = 20 << 20;

    private static readonly Sample[] Types =
    [
        new("smallint", "-32768"), new("integer", "2147483647"), new("bigint", "-9223372036854775808"),
        new("boolean", "t"), new("real", "1.5"), new("double precision", "0.1"), new("numeric(12,2)", "-1234567890.05"),
        new("text", "Gr\u00fc\u00dfe \U0001F600 '\"\\ \t\n,"), new("text", ""), new("bytea", @"\x00ff5c0a"),
        new("date", "1969-12-31"), new("time without time zone", "23:59:59.999999"),
        new("timestamp without time zone", "2024-02-29 12:34:56.123456"),
        new("timestamp with time zone", "2024-03-31 01:30:00.000001+00"),
        new("uuid", "123e4567-e89b-12d3-a456-426614174000"), new("jsonb", """{"a": [1, 2], "b": {"c": "d"}}"""),
    ];

    private int _tables;

    public IEnumerable<SelftestStep> Steps
    {
        get
        {
            yield return new("empty table", EmptyTableAsync);
            yield return Limit("types", Types, beyond: null);
            if (limits.TakesKeyless)
                yield return new("table without a key", KeylessAsync);
            if (limits.MaxDigits is { } digits)
                yield return Limit($"limit: {digits} digits", [Number(digits)], [Number(digits + 2)]);
            if (limits.Years is var (first, last))
                yield return Limit($"limit: years {first} to {last}", [.. Days(first), .. Days(last)], Days(last + 1));
            if (limits.MaxColumns is { } columns and < 2000)
                yield return Limit($"limit: {columns} columns", Flags(columns / 2), Flags(columns));
            if (limits.MaxKeyBytes is { } key and < MaxSampleBytes)
                yield return Limit($"limit: {key} bytes in a key", [Key(key / 2)], [Key(key + 1)]);
            if ((limits.MaxValueBytes ?? limits.MaxRowBytes) is { } bytes and < MaxSampleBytes)
                yield return Limit($"limit: {bytes} bytes", [Text(bytes / 2)], [Text(bytes + 1)]);
        }
    }

    /// <summary>Products limit the digits on each side of the point too.</summary>
    private static Sample Number(int digits)
    {
        var scale = Math.Max(2, digits - 38);
        return new($"numeric({digits},{scale})", $"{new string('3', digits - scale)}.{new string('7', scale)}");
    }

    private static Sample[] Days(int year)
    {
        var day = $"{Math.Max(year, 1):D4}-06-30";
        return [new("date", day), new("timestamp without time zone", $"{day} 12:00:00")];
    }

    private static Sample[] Flags(int count) => [.. Enumerable.Repeat(new Sample("boolean", "t"), count)];

    private static Sample Text(int bytes) => new("text", new string('x', bytes));

    private static Sample Key(int bytes) => Text(bytes - 1) with { IsKey = true };

    private SelftestStep Limit(string name, Sample[] within, Sample[]? beyond) => new(name, async cancellation =>
    {
        await check.RequireEqualAsync(await WriteAsync(within, cancellation), cancellation);
        return beyond is null ? null : await ExceedAsync(beyond, cancellation);
    });

    private async Task<string> ExceedAsync(Sample[] samples, CancellationToken cancellation)
    {
        SampleTable table;
        try
        {
            table = await WriteAsync(samples, cancellation);
        }
        catch (Exception refusal) when (refusal is TableRefusedException or ConnectorException)
        {
            await run.AbandonAsync(cancellation);
            return "more is refused";
        }
        await check.RequireEqualAsync(table, cancellation);
        return "more arrives unchanged too";
    }

    /// <summary>Copies a row of the values and one of nulls, and then inserts the same.</summary>
    private async Task<SampleTable> WriteAsync(Sample[] samples, CancellationToken cancellation)
    {
        var key = Array.Find(samples, sample => sample.IsKey) ?? new Sample("integer", "");
        var columns = samples.Select((sample, i) => $"{sample.Type.Split(' ', '(')[0]}_{i} {sample.Type}");
        var table = run.NewTable($"values{++_tables}", columns.Prepend($"id {key.Type}"));
        var values = Array.ConvertAll(samples, sample => sample.Value);
        table.Insert($"{key.Value}1", values);
        table.Insert("2");
        await run.CopyAsync(table, cancellation);
        await run.CommitAsync(await run.AppendAsync(
            table, [table.Insert($"{key.Value}3", values), table.Insert("4")], cancellation), cancellation);
        return table;
    }

    private async Task<string?> EmptyTableAsync(CancellationToken cancellation)
    {
        var table = run.NewTable("empty", ["id integer", "note text"]);
        await run.CopyAsync(table, cancellation);
        await check.RequireEqualAsync(table, cancellation);
        await run.CommitAsync(await run.AppendAsync(table, [table.Insert("1", "first")], cancellation), cancellation);
        await check.RequireEqualAsync(table, cancellation);
        return null;
    }

    private async Task<string?> KeylessAsync(CancellationToken cancellation)
    {
        var table = run.NewTable("keyless", ["id integer", "note text"], hasKey: false);
        table.Insert("1", "one");
        table.Insert("2");
        await run.CopyAsync(table, cancellation);
        await run.CommitAsync(await run.AppendAsync(
            table, [table.Update("1", "note", "1"), table.Delete("2"), table.Insert("3")], cancellation), cancellation);
        await check.RequireSameRowsAsync(table, cancellation);
        return null;
    }

    /// <param name="Value">As the source prints it.</param>
    private sealed record Sample(string Type, string Value)
    {
        /// <summary>Whether the rows' keys begin with the value.</summary>
        public bool IsKey { get; init; }
    }
}
