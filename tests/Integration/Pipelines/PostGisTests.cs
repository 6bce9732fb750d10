using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A pipeline between databases with real PostGIS, which prints the values of both.</summary>
public sealed class PostGisTests
{
    private const string Rows = """
        INSERT INTO places (earth, plane, typed, many)
        SELECT shape::geography, shape::geometry, 'SRID=4269;POINT(1 2)', ARRAY[shape::geography, NULL, 'POINT(3 4)']
        FROM unnest(ARRAY['POINT(1 2)', 'SRID=4269;LINESTRING(0 0, 1.1 0.30000000000000004)', 'POINT ZM (1 2 3 4)',
          'POINT EMPTY', 'SRID=4326;GEOMETRYCOLLECTION(POINT(1 2), POLYGON((0 0, 1 0, 1 1, 0 0)))', NULL,
          (SELECT ST_AsText(ST_MakeLine(ST_Point(sin(n), cos(n)))) FROM generate_series(1, 1000) n)]) shape
        """;

    [Fact]
    public async Task ShapesAndLargeArraysOfFloatsArriveExactly()
    {
        await using var postgres = await PrivatePostgres.StartAsync(binaries: TestServers.Require("postgis", "bin"));
        await using var server = await MillraceServer.Start();
        var source = await TestDatabase.CreateAsync(postgres, "maps");
        var target = await TestDatabase.CreateAsync(postgres, "copy");
        await source.RunAsync("CREATE EXTENSION postgis", "CREATE TABLE places (id serial PRIMARY KEY, "
            + "earth geography, plane geometry, typed geography(Point, 4269), many geography[], floats real[])", Rows,
            "INSERT INTO places (floats) SELECT array_agg(sin(n)) FROM generate_series(1, 1536) n");
        await target.RunAsync("CREATE ROLE loader LOGIN; ALTER ROLE loader SET extra_float_digits = 0; "
            + "ALTER DATABASE copy OWNER TO loader; GRANT SET ON PARAMETER session_replication_role TO loader; "
            + "CREATE EXTENSION postgis");
        await using var pipeline = new TestPipeline(server, "maps", source, target);
        pipeline.TargetUrl = $"postgresql://loader@127.0.0.1:{postgres.Port}/copy";

        Assert.Contains("are left out: public.spatial_ref_sys", await pipeline.ReplicateAsync());
        await pipeline.UntilEqualAsync();
        await source.RunAsync("UPDATE places SET id = -id", Rows);
        await pipeline.UntilEqualAsync();

        await pipeline.CommandAsync(0, "verify");
        await server.RunAsync(0, "connector", "verify", "maps");
        await source.RunAsync("INSERT INTO spatial_ref_sys (srid) VALUES (990001)");
        Assert.Contains("lacks 1 of the rows that users have added", await pipeline.CommandAsync(1, "diff"));
    }
}
