using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// The distribution's PostgreSQL, recorded as dumps that any version from 15 on loads. A target continues in it,
/// because its position is in a table. A capture cannot, because a dump has no slots and no WAL.
/// </summary>
internal sealed class DumpedPostgres(int port) : RecordedPostgres(port)
{
    private const string Folder = "dumps";

    /// <summary>
    /// A target stores its tables' OIDs, and copies a table whose OID has changed. A dump cannot keep OIDs, so this
    /// puts in the new ones. Position and state stay as the release has written them.
    /// </summary>
    private const string RenumberTables = """
        UPDATE millrace_pipelines
        SET content = (SELECT json_object_agg(key, to_regclass(key)::oid::text) FROM json_each(content::json))
        WHERE item = 'tables'
        """;

    public override async Task StartFromAsync(Recording recording)
    {
        await StartEmptyAsync();
        foreach (var dump in Directory.GetFiles(recording.PathOf(Folder)))
        {
            var database = Path.GetFileNameWithoutExtension(dump);
            await CreateDatabaseAsync(database);

            // pg_dump writes a negative zero without quotes, which PostgreSQL reads as the integer 0.
            await Server.SqlAsync(database, (await File.ReadAllTextAsync(dump)).Replace(", -0, ", ", '-0', "));
            if (await Server.ScalarAsync<bool>(database, "SELECT to_regclass('millrace_pipelines') IS NOT NULL"))
                await Server.SqlAsync(database, RenumberTables);
        }
    }

    public override async Task SaveAsync(Recording recording)
    {
        Assert.StartsWith("15.", await Server.ScalarAsync<string>("postgres", "SHOW server_version"));
        Directory.CreateDirectory(recording.PathOf(Folder));
        var names = await Database("postgres").LinesAsync(
            "SELECT datname FROM pg_database WHERE datdba = 'app'::regrole");
        foreach (var name in names)
        {
            var dump = await ChildProcess.Run(
                "", DumpProgram, "--rows-per-insert=1000", "--no-publications", Database(name).Url);

            // Only a recent psql knows these commands.
            var lines = dump.Split('\n').Where(line => line.Split(' ')[0] is not (@"\restrict" or @"\unrestrict"));
            await File.WriteAllLinesAsync(recording.PathOf($"{Folder}/{name}.sql"), lines);
        }
    }

    protected override string Binaries()
    {
        PrivatePostgres.Require();
        return PrivatePostgres.Binaries()!;
    }
}
