using System.Net;
using System.Net.Sockets;
using Microsoft.SqlServer.TransactSql.ScriptDom;
using Millrace.Connect;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.SqlServer;
using Millrace.Connect.Sinks;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Shared;
using static Millrace.Integration.Sinks.Jdbc.SqlServerStandIn;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>The sink for SQL Server against <see cref="SqlServerStandIn"/>, and the real driver's process.</summary>
public sealed class SqlServerTests
{
    private readonly SqlServerStandIn _server = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task StagesLogicalTypesAndMergesThemWithTheOffsetsInOneBatch()
    {
        await using var rig = Rig("value.converter.schemas.enable=true");
        var record = rig.Record(1, TypedRow.Json());
        await rig.WriteAsync(record, rig.Record(2, null));
        Assert.Equal([["2"]], _server.Staged["#millrace0"]);
        Assert.Equal((string?[])
            [
                "1", "1", "-128", "9223372036854775807", "1.1", "1.0E-300", "a'b\\\n😀", "00FF27",
                "123456789012345678.90", "-12.345", "1969-12-31", "2024-02-29", "12:34:56.789012", "10:00:00.5Z",
                "2023-11-14T22:13:20.123", "1969-12-31T23:59:59.999999", "2023-11-14T22:13:20.123456",
                "2039-12-31T23:30:00.25Z", "90000000001", "1999", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11",
                "{\"n\": 9007199254740993}", "<a/>", "a,b", "0201",
                "00000043260101000000000000000000F03F0000000000000040", "[1,null]", null,
            ],
            Assert.Single(_server.Staged["#millrace1"]));
        Assert.Collection(_server.Statements[^6..],
            begin => Assert.IsType<BeginTransactionStatement>(begin),
            offsets => Assert.Single(Find<SearchedCaseExpression>(Assert.IsType<UpdateStatement>(offsets))),
            fence => Assert.IsType<ThrowStatement>(Assert.IsType<IfStatement>(fence).ThenStatement),
            delete => Assert.Single(Find<DeleteMergeAction>(delete)),
            upsert => Assert.Equal((1, 1, TableHintKind.HoldLock), (Find<UpdateMergeAction>(upsert).Count,
                Find<InsertMergeAction>(upsert).Count, Find<TableHint>(upsert).Single().HintKind)),
            commit => Assert.IsType<CommitTransactionStatement>(commit));
        Assert.StartsWith("BEGIN TRANSACTION", _server.Batches[^1], StringComparison.Ordinal);

        await rig.WriteAsync(rig.Record(1, TypedRow.Json(added: true)));
        Assert.Equal([true, true], _server.Statements.SelectMany(Find<AlterTableAddTableElementStatement>)
            .Select(alter => alter.Definition.ColumnDefinitions[0].DefaultConstraint.WithValues));
        Assert.Equal(["(missing)"], await rig.DifferencesAsync(record));
        Assert.Equal(["table_without_key"], (await rig.PreflightAsync()).Select(finding => finding.Name));
    }

    [Theory]
    [InlineData("upsert")]
    [InlineData("update")]
    public async Task AnExistingTextKeyOfAnyCollationIsMerged(string mode)
    {
        await using var rig = Rig($"insert.mode={mode}");
        await CreateAsync(rig, "id nvarchar(20) COLLATE Latin1_General_CI_AS, n bigint");

        await rig.WriteAsync(rig.Record("a", """{"id":"a","n":1}"""), rig.Record("b", null));

        Assert.Equal(2, _server.Statements.OfType<MergeStatement>().Count());
    }

    [Fact]
    public async Task AnExistingVectorColumnTakesAnArray()
    {
        await using var rig = Rig();
        await CreateAsync(rig, "id bigint, v vector(2)");

        await rig.WriteAsync(rig.Record(1, """{"id":1,"v":[0.5,-1.25]}"""));

        Assert.Equal("[0.5,-1.25]", Assert.Single(_server.Staged["#millrace0"])[1]);
        Assert.DoesNotContain("varbinary", _server.Batches[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task ADeleteThatCascadesToRowsOfTheSourceIsWrong()
    {
        await using var parents = Rig();
        await using var children = Rig();
        await using var grandchildren = Rig();
        foreach (var rig in (JdbcRig[])[parents, children, grandchildren])
            await rig.WriteAsync(rig.Record(1, """{"id":1,"parent":1}"""));
        _server.Children[parents.Table] = children.Table;
        _server.Children[children.Table] = grandchildren.Table;

        await children.WriteAsync(children.Record(2, null));
        Assert.Empty(children.Found);
        await parents.WriteAsync(parents.Record(2, null));
        await children.WriteAsync(children.Record(1, null, ("__debezium.newkey", """{"id":3}""")),
            children.Record(3, """{"id":3,"parent":1}""", ("__debezium.oldkey", """{"id":1}""")));

        Assert.All([parents, children], rig => Assert.True(
            rig.Found is [{ Name: "deletes_cascade", IsWrong: true } found]
                && found.Problem.Contains(grandchildren.Table, StringComparison.Ordinal),
            string.Join('\n', rig.Found)));
    }

    [Theory]
    [InlineData("insert")]
    [InlineData("update")]
    [InlineData("upsert")]
    public async Task HostileNamesAndValuesStayData(string mode)
    {
        const string Hostile = "x]; DROP TABLE t; --'\\\n";
        await using var rig =
            Rig($"insert.mode={mode}", "truncate.enabled=true", "dialect.sqlserver.identity.insert=true");
        var quoted = System.Text.Json.JsonSerializer.Serialize(Hostile);
        var body = mode == "update" ? ContractRow.Unavailable : "the stand-in has no row to keep a value from";
        var record = rig.Record(Hostile, $$"""{{{quoted}}:{{quoted}},"n":1,"body":"{{body}}"}""");
        await rig.WriteAsync(record);
        Assert.Equal([Hostile, Hostile], _server.Staged["#millrace0"][0].Take(2));
        Assert.Contains(Hostile, Find<Identifier>(_server.Statements[^2]).Select(name => name.Value));

        await rig.DifferencesAsync(record);
        Assert.Contains(Hostile, string.Concat(Find<StringLiteral>(Find<WhereClause>(_server.Statements[^1])[0])
            .Select(literal => literal.Value)), StringComparison.Ordinal);
        Assert.DoesNotContain(_server.Batches[^1].Split("N'").Skip(1), part => part.Split('\'')[0].Contains("\\\n"));

        _server.SetIdentity(rig.Table, "n");
        await rig.WriteAsync(rig.Record("a", """{"n":2,"added":3}"""));
        Assert.Equal(mode == "update" ? 0 : 2, _server.Statements.OfType<SetIdentityInsertStatement>().Count());
        await rig.WriteAsync(rig.Record(null, """{"before":null,"after":null,"source":{"connector":"x"},"op":"t"}"""));
        Assert.IsType<DeleteStatement>(_server.Statements[^2]);
        Assert.All(_server.Statements.OfType<DropTableStatement>(),
            drop => Assert.StartsWith("#", drop.Objects.Single().BaseIdentifier.Value, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(SqlServerDialect.Fenced, false, typeof(SinkUnavailableException))]
    [InlineData(1205, false, typeof(SinkUnavailableException))]
    [InlineData(104, true, typeof(SinkUnavailableException))]
    [InlineData(4060, true, typeof(SinkUnavailableException))]
    [InlineData(515, false, typeof(SinkRecordException))]
    [InlineData(229, false, typeof(ConnectorException))]
    public async Task ErrorsRollBackAndGetTheirKind(int number, bool isLost, Type kind)
    {
        await using var rig = Rig();
        _server.NextFailure = new DriverResponse(null, "no NULL in column 'n', table 't'", number, isLost);
        var error = await Assert.ThrowsAsync(kind, () => rig.WriteAsync(rig.Record(1, """{"n":1}""")));
        Assert.Equal(isLost ? 0 : 1, _server.Statements.SelectMany(Find<RollbackTransactionStatement>).Count());
        Assert.Equal(number == 515 ? "n" : null, (error as SinkRecordException)?.Field);
    }

    /// <summary>Without ICU the driver would refuse to open a connection before it sends anything.</summary>
    [Fact]
    public async Task DriverRunsWithIcuInAProcessOfItsOwn()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var rig = new JdbcRig($"jdbc:sqlserver://{listener.LocalEndpoint};loginTimeout=60", "sa");
        await using var database = new SqlServerDatabase(
            new JdbcSettings(rig.Config, JdbcFlavor.Debezium), new DriverProcess(MillraceServer.Program));
        var (opening, accepting) =
            (database.OpenAsync(Cancellation), listener.AcceptTcpClientAsync(Cancellation).AsTask());
        await await Task.WhenAny(opening, accepting);
        using (var client = await accepting)
        {
            const int PreLogin = 0x12;
            Assert.Equal(PreLogin, client.GetStream().ReadByte());
            listener.Stop();
        }
        await Assert.ThrowsAsync<SinkUnavailableException>(() => opening);
    }

    private async Task CreateAsync(JdbcRig rig, string columns)
    {
        await using var session = _server.Connect();
        await session.SendAsync(new DriverRequest(Sql: $"CREATE TABLE {rig.Table} ({columns})"), Cancellation);
    }

    private JdbcRig Rig(params string[] properties)
    {
        var rig = new JdbcRig("jdbc:sqlserver://127.0.0.1;databaseName=shop", "sa", properties);
        rig.Connect = async () =>
        {
            var database = new SqlServerDatabase(new JdbcSettings(rig.Config, JdbcFlavor.Debezium), _server.Connect());
            await database.OpenAsync(Cancellation);
            return database;
        };
        return rig;
    }
}
