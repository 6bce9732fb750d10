namespace Millrace.Integration.Sinks.Jdbc;

public sealed partial class WritingTests
{
    /// <summary>The records are those of MongoDB's source with ExtractNewDocumentState.</summary>
    [Fact]
    public async Task DocumentsThatTheSourceHasFlattenedAreWrongWhereTheirRowsDiffer()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target);
        await rig.WriteAsync(rig.Record(1, """{"_id":1,"n":1,"note":"a"}"""), rig.Record(2, """{"_id":2,"n":2}"""));
        Assert.Empty(rig.Found);

        await rig.WriteAsync(rig.Record(1, """{"_id":1,"n":1}""", ("__millrace.removes", "")),
            rig.Record(3, """{"_id":3,"n":"007"}"""), rig.Record(4, """{"_id":4,"id":5}"""));

        Assert.Equal(["1|1|a", "3|7|NULL", "4|NULL|NULL"],
            await target.LinesAsync($"SELECT id, n, note FROM {rig.Table} WHERE id <> 2 ORDER BY id"));
        Assert.Equal(["id_not_copied", "removed_fields_kept", "text_as_number"],
            rig.Found.Where(it => it.IsWrong).Select(it => it.Name).Distinct().Order(StringComparer.Ordinal));
    }
}
