using Millrace.Integration.Connect.Source;

namespace Millrace.Integration.Connect.Reads;

/// <summary>The verification finds what is wrong, and nothing else, behind transforms too.</summary>
public sealed class VerificationTests(Servers servers)
{
    private const string Router = "transforms.r.type=RegexRouter transforms.r.regex=(.*)\\.public\\.(.*) "
        + "transforms.r.replacement=$1-$2 ";

    private const string Merge = "transforms.r.type=ByLogicalTableRouter transforms.r.topic.regex=(.*)\\.public\\..* "
        + "transforms.r.topic.replacement=$1.all ";

    private const string Flatten = "transforms.u.type=ExtractNewRecordState transforms.u.add.fields=op,lsn,ts_ms,table "
        + "transforms.u.delete.tombstone.handling.mode=";

    [Theory]
    [InlineData("verify_routed", Router + "transforms=r")]
    [InlineData("verify_merged", Merge + "transforms=r value.converter.schemas.enable=true")]
    [InlineData("verify_merged_flat", Merge + Flatten + "rewrite-with-tombstone transforms=r,u")]
    [InlineData("verify_flat_key", Flatten + "tombstone transforms=u,k transforms.k.type=ExtractField$Key "
        + "transforms.k.field=id key.converter=org.apache.kafka.connect.storage.StringConverter")]
    [InlineData("verify_renamed", Flatten + "rewrite transforms=u,n transforms.n.type=ReplaceField$Value "
        + "transforms.n.renames=__deleted:gone,__ts_ms:at,v:w")]
    [InlineData("verify_dropped", Flatten + "drop transforms=u")]
    public async Task DifferencesAreFoundBehindTransforms(string name, string transforms)
    {
        var scene = await CaptureScene.CreateAsync(servers, name, """
            CREATE TABLE a (id int PRIMARY KEY, v text, m money DEFAULT 1.5);
            CREATE TABLE b (id int PRIMARY KEY, v text);
            INSERT INTO a SELECT g, 'old' FROM generate_series(1, 4) g; INSERT INTO b VALUES (1, 'b')
            """, transforms);
        var drops = name == "verify_dropped";
        var note = drops ? " (deleted rows are not checked: the transforms drop deletes)" : "";
        await using var connector = scene.Start();
        await connector.StreamingAsync();
        await scene.SqlAsync("UPDATE a SET v = 'new' WHERE id = 1; DELETE FROM a WHERE id = 4");
        Assert.Equal([$"public.a: 3 rows, 0 differences{note}", $"public.b: 1 rows, 0 differences{note}"],
            await scene.VerifyAsync(servers));

        // The stream does not have the values that ALTER TABLE converts.
        await scene.SqlAsync("""
            ALTER TABLE a ALTER v TYPE text USING CASE id WHEN 2 THEN 'lost' ELSE v END,
                ALTER id TYPE int USING CASE id WHEN 3 THEN 5 ELSE id END
            """);
        var lines = await scene.VerifyAsync(servers, "public.a");
        Assert.Equal($"public.a: 3 rows, {(drops ? 2 : 3)} differences{note}", lines[^1]);
        Assert.Contains(lines, line => line.EndsWith(" differs", StringComparison.Ordinal));
    }

    [Fact]
    public async Task WhatCannotBeComparedIsNamed()
    {
        var scene = await CaptureScene.CreateAsync(servers, "verify_refused", """
            CREATE TABLE a (id int PRIMARY KEY, topic text); INSERT INTO a VALUES (1, 'verify_refused.elsewhere');
            CREATE UNLOGGED TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (1)
            """, $"table.include.list=public.a,public.u {Flatten}tombstone transforms=u "
                + "transforms.u.route.by.field=topic");
        await using var connector = scene.Start();
        await connector.StreamingAsync();
        Assert.Collection(await scene.VerifyAsync(servers),
            line => Assert.Contains("a row's values decide its topic", line, StringComparison.Ordinal),
            line => Assert.StartsWith("public.u: not compared: no topic has", line, StringComparison.Ordinal));
    }
}
