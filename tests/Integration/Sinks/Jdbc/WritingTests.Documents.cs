namespace Millrace.Integration.Sinks.Jdbc;

// The records are those of MongoDB's source with ExtractNewDocumentState.
public sealed partial class WritingTests
{
    [Fact]
    public async Task DocumentsThatTheSourceHasFlattenedAreWrongWhereTheirRowsDiffer()
    {
        const string WithNote = """{"_id":1,"n":1,"note":"a"}""", WithoutNote = """{"_id":1,"n":1}""";
        const string Padded = """{"_id":3,"n":"007"}""";
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target);
        await target.QueryAsync(
            $"CREATE TABLE {rig.Table} (id bigint PRIMARY KEY, _id bigint, n bigint, note text, own int DEFAULT 7)");
        await rig.WriteAsync(rig.Record(1, WithNote), rig.Record(2, """{"_id":2,"note":"b"}"""));
        await rig.WriteAsync(rig.Record(1, WithNote), rig.Record(2, null), rig.Record(2, """{"_id":2,"n":2}"""));
        Assert.Equal([("flattened_documents", false)], rig.Found.Select(it => (it.Name, it.IsWrong)));

        await rig.WriteAsync(rig.Record(1, WithoutNote), rig.Record(3, Padded), rig.Record(4, """{"_id":4,"id":5}"""));

        Assert.Equal(["1|1|a", "3|7|NULL", "4|NULL|NULL"],
            await target.LinesAsync($"SELECT id, n, note FROM {rig.Table} WHERE id <> 2 ORDER BY id"));
        Assert.Equal(["id_not_copied", "removed_fields_kept", "text_as_number"],
            rig.Found.Where(it => it.IsWrong).Select(it => it.Name).Distinct().Order(StringComparer.Ordinal));

        const string Clears = "documents.clear.absent.fields=true";
        Assert.Contains(Clears, rig.Found.First(it => it.Name == "removed_fields_kept").Cure, StringComparison.Ordinal);
        await target.QueryAsync($"TRUNCATE {rig.Table}; ALTER TABLE {rig.Table} ALTER n TYPE text");
        await using var again = new JdbcRig(target, Clears, $"collection.name.format={rig.Table}");
        await again.WriteAsync(again.Record(1, WithNote));
        await again.WriteAsync(again.Record(1, WithoutNote), again.Record(3, Padded));
        Assert.Equal(["1|1|NULL|7", "3|007|NULL|7"],
            await target.LinesAsync($"SELECT id, n, note, own FROM {rig.Table} ORDER BY id"));
        Assert.Empty(again.Found);
    }

    [Fact]
    public async Task ThePreflightNamesCascadesAndFlattenedDocuments()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, "transforms=t",
            "transforms.t.type=io.debezium.connector.mongodb.transforms.ExtractNewDocumentState");
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int PRIMARY KEY); "
            + $"CREATE TABLE {rig.Table}c (id int REFERENCES {rig.Table} ON DELETE CASCADE)");

        var found = await rig.PreflightAsync();
        await target.QueryAsync($"DROP TABLE {rig.Table}c");

        Assert.Equal(["foreign_keys_and_triggers", "flattened_documents"], found.Select(it => it.Name));
    }
}
