using Millrace.Integration.Connect.Source;

namespace Millrace.Integration.Connect.Reads;

/// <summary>A table that is read in the order of its key is read whole, whatever the key's type and schema.</summary>
public sealed class KeyOrderTests(Servers servers)
{
    private const string Word = "(ARRAY['ann', 'Bob', 'cy', 'Dee', 'eve', 'Fay', 'gus'])[g]";

    /// <summary>Each table's key, and the values of its row number g.</summary>
    private static readonly (string Key, string Values)[] Tables =
    [
        ("a x.citext", Word), ("a x.ltree", $"{Word}::x.ltree"), ("a x.hstore", $"x.hstore({Word}, 'v')"),
        ("a x.mail", Word), ("a x.mood", $"{Word}::x.mood"), ("a x.feeling", $"{Word}::x.mood"),
        ("a x.pair", $"ROW({Word}, NULLIF(g, 3))::x.pair"), ("a x.citext[]", $"ARRAY[{Word}]"), ("a char(5)", Word),
        ("a real", "(ARRAY[0.1, 0.2, 0.3, 'NaN', '-Infinity', 1e-30, 0.7]::real[])[g]"),
        ("a varchar(9) COLLATE x.folded", Word), ("a int4range", "int4range(g, 9)"), ("a bit(3)", "g::bit(3)"),
        ("a cidr", "('10.' || g || '.0.0/16')::cidr"), ("a int, b x.citext", $"g / 4, {Word}"),
        ("a x.citext, b x.mood, c int", $"CASE g % 2 WHEN 0 THEN 'a' ELSE 'B' END, 'cy', g"),
        ("a text COLLATE x.folded, b x.feeling", $"CASE g % 2 WHEN 0 THEN 'a' ELSE 'A' END, {Word}::x.mood"),
    ];

    [Theory]
    [InlineData("key_order", "GRANT USAGE ON SCHEMA x TO key_order")]
    [InlineData("key_order_no_usage", "SELECT")]
    public async Task EveryRowIsReadOnce(string name, string grant)
    {
        var scene = await CaptureScene.CreateAsync(servers, name, $"""
            CREATE SCHEMA x; CREATE EXTENSION citext SCHEMA x; CREATE EXTENSION ltree SCHEMA x;
            CREATE EXTENSION hstore SCHEMA x; CREATE DOMAIN x.mail AS x.citext CHECK (VALUE <> '');
            CREATE TYPE x.mood AS ENUM ('gus', 'Fay', 'ann', 'eve', 'Bob', 'cy', 'Dee');
            CREATE DOMAIN x.feeling AS x.mood; CREATE TYPE x.pair AS (w x.citext, n int);
            CREATE COLLATION x.folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
            {string.Concat(Tables.Select((t, i) => $"CREATE TABLE t{i} ({t.Key}, PRIMARY KEY ("
                + $"{string.Join(", ", t.Key.Split(", ").Select(c => c[0]))}));"
                + $"INSERT INTO t{i} SELECT {t.Values} FROM generate_series(1, 7) g;"))}
            CREATE TABLE ties (a text COLLATE x.folded NOT NULL); CREATE UNIQUE INDEX u ON ties (a COLLATE "C");
            ALTER TABLE ties REPLICA IDENTITY USING INDEX u;
            INSERT INTO ties VALUES ('aa'), ('aA'), ('Aa'), ('AA'), ('b'), ('B'), ('c');
            CREATE ROLE {name} LOGIN REPLICATION; GRANT SELECT ON ALL TABLES IN SCHEMA public TO {name}; {grant};
            CREATE PUBLICATION dbz_publication FOR ALL TABLES
            """, $"database.user={name} snapshot.mode=no_data incremental.snapshot.chunk.size=2 "
                + "publication.autocreate.mode=disabled include.unknown.datatypes=true");
        string[] tables = [.. Tables.Select((_, i) => $"public.t{i}"), "public.ties"];
        await using var connector = scene.Start();
        await scene.SnapshotAsync(connector, servers, tables);

        var records = TopicReader.Read(servers.Bootstrap, TopicReader.Topics(
            servers.Bootstrap, topic => topic.StartsWith($"{name}.", StringComparison.Ordinal)));
        Assert.All(tables, table => Assert.Equal((table, 7, 7), (table,
            records.Count(r => r.Topic == $"{name}.{table}"),
            records.Where(r => r.Topic == $"{name}.{table}").DistinctBy(r => r.Key).Count())));
        Assert.Equal(["public.t0: 7 rows, 0 differences"], await scene.VerifyAsync(servers, "public.t0"));
    }
}
