using Millrace.Connect.Sinks;
using Millrace.Schemas.Types;
using static System.StringComparison;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>Values that a column would change, columns that change, and unchanged values in appended rows.</summary>
public sealed partial class WritingTests
{
    private const string WithSchemas = "value.converter.schemas.enable=true";

    /// <summary>2026-03-04 15:16:17.25</summary>
    private const string Afternoon = "MicroTimestamp 1772637377250000";

    /// <summary>The product if only one has the type, the column, the field, its loss, and what is stored with it.
    /// </summary>
    private static readonly (string? Product, string Column, string Field, Loss Loss, string? Stored)[] Lossy =
    [
        (null, "date", Afternoon, Loss.Truncation, "2026-03-04"),
        (null, "time(0)", "MicroTime 3600250000", Loss.Rounding, "01:00:00"),
        (null, "time(0)", "ZonedTime \"10:00:00+02:00\"", Loss.TimeZone, "10:00:00"),
        (null, "float(24)", "double 0.50000000001", Loss.Rounding, "0.5"),
        (null, "decimal(6,2)", "double 1.006", Loss.Rounding, "1.01"),
        (null, "decimal(6,2)", "double 10000.0", Loss.Overflow, null),
        (null, "int", "double 2.5", Loss.Rounding, "3"),
        (null, "varchar(2)", "string \"ab  \"", Loss.Overflow, null),
        (null, "date", "string \"20260304\"", Loss.Guess, "2026-03-04"),
        ("postgres", "bytea", "string \"a\"", Loss.Guess, @"\x61"),
        ("postgres", "real[]", "double[] [1.5,0.50000000001]", Loss.Rounding, "{1.5,0.5}"),
        ("postgres", "interval day", "Interval \"P1DT2H\"", Loss.Truncation, "1 day"),
        ("postgres", "money", "double 1.001", Loss.Rounding, null),
        ("mysql", "datetime", "MicroTimestamp 9223372036825200000", Loss.Infinity, "9999-12-31 23:59:59"),
        ("mysql", "json", "string \"[0.50000000000000000001]\"", Loss.Rounding, "[0.5]"),
        ("mysql", "year", "int32 26", Loss.Overflow, null),
        ("mysql", "binary(4)", "bytes \"AP9c\"", Loss.Mismatch, null),
        ("mysql", "enum('new','paid')", "string \"PAID\"", Loss.Guess, "paid"),
        ("mysql", "set('a','b')", "int32 2", Loss.Guess, "b"),
        ("postgres", "\"char\"", "string \"abc\"", Loss.Overflow, null),
        ("postgres", "name", $"string \"{new string('é', 40)}\"", Loss.Overflow, null),
    ];

    [Theory]
    [MemberData(nameof(Products))]
    public async Task ALossIsRefusedUnlessItIsAllowed(string product)
    {
        var target = await databases.OfAsync(product);
        var cases = Lossy.Where(loss => (loss.Product ?? product) == product).Index().ToList();
        await using var strict = new JdbcRig(target, WithSchemas, "schema.evolution=none");
        await using var lenient = new JdbcRig(target, WithSchemas, $"collection.name.format={strict.Table}",
            "conversion.losses.allowed=rounding,truncation,time-zone,guess,infinity", "schema.evolution=none");
        await target.QueryAsync($"CREATE TABLE {strict.Table} (id int PRIMARY KEY, "
            + $"{string.Join(", ", cases.Select(c => $"c{c.Index} {c.Item.Column}"))})");
        foreach (var (i, (_, _, field, loss, stored)) in cases)
        {
            var row = TypedRow.With($"c{i} {field}");
            var rig = loss == Loss.Overflow ? lenient : strict;
            var refusal = await rig.RefusedAsync(rig.Record(i, row));
            Assert.Equal(($"c{i}", loss), (refusal.Field, (refusal.InnerException as ConversionException)?.Loss));
            if (stored is null)
                continue;
            await lenient.WriteAsync(lenient.Record(i, row));
            Assert.Equal([stored], await TextsAsync(target, strict, $"c{i}", $"id = {i}"));
        }
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task ChangedColumnsAreNoticed(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, WithSchemas, "schema.evolution=none");
        var stamp = product == "postgres" ? "timestamp(6)" : "datetime(6)";
        Task Retype(string column, string type) => target.QueryAsync($"ALTER TABLE {rig.Table} "
            + (product == "postgres" ? $"ALTER {column} TYPE {type}" : $"MODIFY {column} {type}"));
        SinkRecord Visit(int id) => rig.Record(id, TypedRow.With($"at {Afternoon}", "amount double 1234567.891"));
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int PRIMARY KEY, at date, amount float(24))");
        await rig.WriteAsync(rig.Record(1, TypedRow.With("at Date 0", "amount float 1.5")));

        await Retype("at", stamp);
        await Retype("amount", "double precision");
        await rig.WriteAsync(Visit(2));
        Assert.StartsWith("2026-03-04 15:16:17.25", (await TextsAsync(target, rig, "at", "id = 2"))[0], Ordinal);
        Assert.Equal(["1234567.891"], await TextsAsync(target, rig, "amount", "id = 2"));

        await Retype("amount", "float(24)");
        Assert.Equal("amount", (await rig.RefusedAsync(Visit(3))).Field);
        Assert.Empty(await TextsAsync(target, rig, "amount", "id = 3"));
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task EvolutionWidensWithinAKind(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, WithSchemas);
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int PRIMARY KEY, n smallint NOT NULL DEFAULT 7, "
            + "amount float(24), price decimal(8,1), code varchar(2), at date)");
        await rig.WriteAsync(rig.Record(1, TypedRow.With("price 8,1 \"BfXg/w==\""))); // 9999999.9
        await rig.WriteAsync(rig.Record(1L << 40, TypedRow.With(
            "n int32 70000", "amount double 1234567.891", "price 4,3 \"BNI=\"", "code string \"long\"")));
        await rig.WriteAsync(rig.Record(2, TypedRow.With("code string \"a\"")));

        Assert.Equal(["1|7|NULL|9999999.900|NULL", "2|7|NULL|NULL|a", "1099511627776|70000|1234567.891|1.234|long"],
            await target.LinesAsync($"SELECT id, n, amount, price, code FROM {rig.Table} ORDER BY id"));
        Assert.Equal("n", (await rig.RefusedAsync(rig.Record(3, TypedRow.With("n int32 null")))).Field);
        var refusal = await rig.RefusedAsync(rig.Record(3, TypedRow.With($"at {Afternoon}")));
        Assert.Contains("timestamp(6) does not fit type date", refusal.Message, Ordinal);
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task AnAppendedRowNamesItsUnchangedColumns(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, "insert.mode=insert", "field.exclude.list=secret");
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int, body text NOT NULL, n int)");
        await rig.WriteAsync(rig.Record(1, $$"""{"body":"long","n":1,"secret":"{{Toast}}"}"""));
        Assert.Equal(["1|long|1"], await target.LinesAsync($"SELECT * FROM {rig.Table}"));

        await rig.WriteAsync(rig.Record(2, """{"body":"b","n":2}"""),
            rig.Record(3, $$"""{"body":"{{Toast}}","n":0}""", ("__millrace.unchanged", """["n"]""")));
        Assert.Equal(["1|long|1|NULL", "2|b|2|NULL", """3|NULL|NULL|["body","n"]"""],
            await target.LinesAsync($"SELECT id, body, n, __unchanged FROM {rig.Table} ORDER BY id"));
    }

    [Fact]
    public async Task AValueFromAnEarlierRecordKeepsItsType()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, WithSchemas);
        await rig.WriteAsync(
            rig.Record(1, TypedRow.With("v bytes \"AP9c\"")), rig.Record(1, TypedRow.With($"v string \"{Toast}\"")));
        Assert.Equal([@"\x00ff5c"], await TextsAsync(target, rig, "v", "id = 1"));
    }

    [Fact]
    public async Task ASourcesOwnTextIsNotRounded()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, WithSchemas, "schema.evolution=none");
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int PRIMARY KEY, v real[])");
        SinkRecord Matrix(string text) =>
            rig.Record(1, TypedRow.With("v double[] []"), ("__millrace.verbatim", $$"""{"v":"{{text}}"}"""));
        await rig.WriteAsync(Matrix("{{1.5},{NULL}}"));
        Assert.Equal("v", (await rig.RefusedAsync(Matrix("{{1.5},{0.50000000001}}"))).Field);
        Assert.Equal(["{{1.5},{NULL}}"], await TextsAsync(target, rig, "v", "id = 1"));
    }

    [Fact]
    public async Task ADecimalWithPrecisionZeroHasNoLimit()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, WithSchemas);
        await rig.WriteAsync(rig.Record(1, TypedRow.With("v 0,3 \"BNI=\"")));
        Assert.Equal(["1.234"], await TextsAsync(target, rig, "v", "id = 1"));
    }

    private static Task<string[]> TextsAsync(SqlTarget target, JdbcRig rig, string column, string condition) =>
        target.LinesAsync($"SELECT CAST({column} AS {(target is PostgresTarget ? "text" : "CHAR")}) FROM {rig.Table} "
            + $"WHERE {condition}");
}
