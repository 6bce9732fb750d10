using Millrace.Connect.Sinks;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>A changed key keeps the rows that refer to it, and its row's values.</summary>
public sealed partial class WritingTests
{
    private const string BothCascade = "ON UPDATE CASCADE ON DELETE CASCADE";

    [Theory]
    [MemberData(nameof(Products))]
    public async Task AChangedKeyKeepsItsGrandchildrenWhereverTheTaskRestarts(string product)
    {
        var target = await databases.OfAsync(product);
        for (var written = 0; written < 3; written++)
        {
            await using var rig = new JdbcRig(target);
            await using var next = new JdbcRig(target, $"collection.name.format={rig.Table}");
            await using var family = await CreateFamilyAsync(target, rig);
            await rig.WriteAsync(KeyChange(rig)[..written]);
            await next.WriteAsync(KeyChange(next)[written..]);
            Assert.Equal(["second|1|2"], await FamilyAsync(target, rig));

            await next.WriteAsync(Event(next, "d", "second"));
            Assert.Empty(await target.LinesAsync($"SELECT * FROM {rig.Table}_grandchild"));
        }
    }

    [Theory]
    [InlineData("transactions.topic=")]
    [InlineData("transactions.topic=db.transaction")]
    public async Task AChangedKeyOfFlattenedRecordsKeepsItsGrandchildren(string property)
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, property);
        await using var family = await CreateFamilyAsync(target, rig);
        await rig.WriteAsync(rig.Record("first", """{"body":"kept"}"""), rig.Record("first", null, ToSecondKey),
            rig.Record("second", $$"""{"body":"{{Toast}}"}""", FromFirstKey));
        Assert.Equal(["second|1|2"], await FamilyAsync(target, rig));
        Assert.Equal(["kept"], await target.LinesAsync($"SELECT body FROM {rig.Table}"));
    }

    [Theory]
    [InlineData("postgres", "tasks.max=2", "id", BothCascade, "several partitions or tasks")]
    [InlineData("postgres", "tasks.max=1", "parent, id", BothCascade, "would change primary keys")]
    [InlineData("mariadb", "tasks.max=1", "parent, id", BothCascade, "would change primary keys")]
    [InlineData("postgres", "tasks.max=1", "id", "ON DELETE CASCADE", "23503")]
    [InlineData("postgres", "tasks.max=1", "id", "ON DELETE SET DEFAULT", "23503")]
    [InlineData("mysql", "tasks.max=1", "id", "ON DELETE SET NULL", "1451")]
    public async Task AChangedKeyThatCannotBeAnUpdateIsRefusedWhileRowsReferToIt(
        string product, string property, string childKey, string actions, string reason)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, property);
        await using var family = await CreateFamilyAsync(target, rig, childKey, actions);
        Assert.Contains(reason, (await rig.RefusedAsync(KeyChange(rig))).Message, StringComparison.Ordinal);
        await rig.WriteAsync();
        Assert.Equal(["first|1|2"], await FamilyAsync(target, rig));

        await target.QueryAsync($"DELETE FROM {rig.Table}_child");
        await rig.WriteAsync(KeyChange(rig));
        Assert.Equal(["second|NULL|NULL"], await FamilyAsync(target, rig));
    }

    [Fact]
    public async Task ADeleteThatCascadesToGrandchildrenIsWrongUnlessForeignKeysAreOff()
    {
        var target = await databases.OfAsync("postgres");
        await using var first = new JdbcRig(target);
        await using var family = await CreateFamilyAsync(target, first);
        var table = $"collection.name.format={first.Table}";

        await using var off = new JdbcRig(
            $"{target.Url}?options=-c%20session_replication_role=replica", target.User, table);
        await off.WriteAsync(Event(off, "d", "first"), Event(off, "c", "other"));
        Assert.Empty(off.Found);
        Assert.Equal(["2"], await target.LinesAsync($"SELECT id FROM {first.Table}_grandchild"));

        await target.QueryAsync($"UPDATE {first.Table}_child SET parent = 'other'");
        await using var on = new JdbcRig(target, table);
        await on.WriteAsync(Event(on, "d", "other"));
        Assert.Empty(await target.LinesAsync($"SELECT id FROM {first.Table}_grandchild"));
        Assert.True(on.Found is [{ Name: "deletes_cascade", IsWrong: true }], string.Join('\n', on.Found));
    }

    [Fact]
    public async Task AChangedKeyKeepsItsValuesWhateverTheSessionsSettings()
    {
        var target = await databases.OfAsync("postgres");
        var options = Uri.EscapeDataString("-c extra_float_digits=0 -c DateStyle=SQL,DMY -c TimeZone=Asia/Kolkata "
            + "-c IntervalStyle=sql_standard -c bytea_output=escape -c array_nulls=off -c xmloption=document");
        await using var rig = new JdbcRig($"{target.Url}?options={options}", target.User);
        await target.QueryAsync($$"""
            CREATE TABLE {{rig.Table}} (id text PRIMARY KEY, floats real[], times timestamptz[], spans interval[],
              bytes bytea, texts text[], fragment xml);
            INSERT INTO {{rig.Table}} VALUES ('first', '{0.84978765}', '{2024-02-03 04:05:06Z}', '{-1 day -2 hours}',
              '\x00ff5c', '{a,NULL}', 'a<b/>')
            """);
        string[] columns = ["floats", "times", "spans", "bytes", "texts", "fragment"];
        var values = $"SELECT ({string.Join(", ", columns)})::text FROM {rig.Table}";
        var expected = await target.LinesAsync(values);

        var unchanged = string.Join(',', columns.Select(name => $"\"{name}\":\"{Toast}\""));
        await rig.WriteAsync(
            rig.Record("first", null, ToSecondKey), rig.Record("second", $"{{{unchanged}}}", FromFirstKey));

        Assert.Equal(expected, await target.LinesAsync($"{values} WHERE id = 'second'"));
        Assert.Empty(await rig.DifferencesAsync(rig.Record("second", """{"floats":[0.84978765]}""")));
    }

    private static SinkRecord[] KeyChange(JdbcRig rig) =>
    [
        Event(rig, "d", "first", ToSecondKey), rig.Record("first", null, ToSecondKey),
        Event(rig, "c", "second", FromFirstKey),
    ];

    /// <summary>In PostgreSQL the foreign keys are added after the task has seen the table without them.</summary>
    private static async Task<Family> CreateFamilyAsync(
        SqlTarget target, JdbcRig rig, string childKey = "id", string actions = BothCascade)
    {
        var table = rig.Table;
        await target.QueryAsync($"CREATE TABLE {table} (id varchar(20) PRIMARY KEY)");
        if (target is PostgresTarget)
            await rig.WriteAsync([.. KeyChange(rig), Event(rig, "d", "second")]);
        await target.QueryAsync($"""
            CREATE TABLE {table}_child (id int UNIQUE, parent varchar(20), PRIMARY KEY ({childKey}),
              FOREIGN KEY (parent) REFERENCES {table} (id) {actions});
            CREATE TABLE {table}_grandchild (id int PRIMARY KEY, child int,
              FOREIGN KEY (child) REFERENCES {table}_child (id) {BothCascade});
            INSERT INTO {table} VALUES ('first');
            INSERT INTO {table}_child VALUES (1, 'first');
            INSERT INTO {table}_grandchild VALUES (2, 1)
            """);
        return new Family(target, table);
    }

    private static Task<string[]> FamilyAsync(SqlTarget target, JdbcRig rig) => target.LinesAsync(
        $"SELECT p.id, c.id AS child, g.id AS grandchild FROM {rig.Table} p LEFT JOIN {rig.Table}_child c "
        + $"ON c.parent = p.id LEFT JOIN {rig.Table}_grandchild g ON g.child = c.id");

    /// <summary>The tests share a database, and a preflight names only the first of its foreign keys.</summary>
    private sealed class Family(SqlTarget target, string parent) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync() =>
            await target.QueryAsync($"DROP TABLE {parent}_grandchild, {parent}_child");
    }
}
