using Microsoft.SqlServer.TransactSql.ScriptDom;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Integration.Capture.SqlServer;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>
/// Stands in for SQL Server. Microsoft's parser must accept every batch. From the syntax trees it keeps a catalog of
/// the tables that are created, and the owner of the offsets. It runs no MERGE, takes no locks and converts no value.
/// </summary>
internal sealed class SqlServerStandIn
{
    private readonly Dictionary<string, List<string?[]>> _catalog = [];

    /// <summary>The session of each connector, topic and partition in the offsets table.</summary>
    private readonly Dictionary<(string Connector, string Topic, string Partition), string> _owners = [];
    private int _copiedCommits;

    public List<string> Batches { get; } = [];

    public List<TSqlStatement> Statements { get; } = [];

    /// <summary>The rows that were last copied into each staging table.</summary>
    public Dictionary<string, List<string?[]>> Staged { get; } = [];

    /// <summary>For each table, the one whose column parent refers to its column id with ON DELETE CASCADE.</summary>
    public Dictionary<string, string> Children { get; } = [];

    /// <summary>The answer to the next transaction, in place of success.</summary>
    public DriverResponse? NextFailure { get; set; }

    public static List<T> Find<T>(TSqlFragment fragment) where T : TSqlFragment
    {
        var finder = new Finder<T>();
        fragment.Accept(finder);
        return [.. finder.Found.OrderBy(found => found.StartOffset)];
    }

    /// <summary>The collation that COLLATE gives an expression. A conversion of text to text keeps it.</summary>
    public static string? CollationOf(ScalarExpression expression) => expression switch
    {
        PrimaryExpression { Collation: { } own } => own.Value,
        ParenthesisExpression inner => CollationOf(inner.Expression),
        BinaryExpression sum => CollationOf(sum.FirstExpression) ?? CollationOf(sum.SecondExpression),
        ConvertCall text when text.DataType.Name.BaseIdentifier.Value.EndsWith("char", StringComparison.Ordinal) =>
            CollationOf(text.Parameter),
        FunctionCall { FunctionName.Value: "RTRIM", Parameters: [var text] } => CollationOf(text),
        _ => null,
    };

    public ISqlServerDriver Connect() => new Session(this);

    /// <summary>Makes a column of a table an identity column.</summary>
    public void SetIdentity(string table, string column) => _catalog[table].Single(row => row[0] == column)[6] = "1";

    private static bool HasCollationConflict(BooleanComparisonExpression test) =>
        CollationOf(test.FirstExpression) is { } one && CollationOf(test.SecondExpression) is { } other && one != other;

    private DriverResponse Respond(DriverRequest request, Session session)
    {
        if (request.BeginsTransaction)
            Batches.Add("BEGIN TRANSACTION");
        if (request.Table is { } stage)
        {
            if (session.HasUnknownTransaction)
                return new DriverResponse(null, "Unexpected existing transaction.");
            Assert.All(request.Rows!, row => Assert.Equal(_catalog[stage].Count, row.Length));
            Staged[stage] = request.Rows!;
        }
        if (request.Sql is not { } sql)
            return new DriverResponse();
        using var text = new StringReader(sql);
        var script = (TSqlScript)new TSql130Parser(initialQuotedIdentifiers: true).Parse(text, out var errors);
        Assert.True(errors.Count == 0, $"{string.Join("; ", errors.Select(e => $"{e.Message} at {e.Offset}"))}\n{sql}");
        var statements = script.Batches.Single().Statements;
        Batches.Add(sql);
        Statements.AddRange(statements);
        if (statements[0] is BeginTransactionStatement && NextFailure is { } failure)
        {
            NextFailure = null;
            return failure;
        }
        if (Find<BooleanComparisonExpression>(script).Exists(HasCollationConflict))
            return new DriverResponse(null, "Cannot resolve the collation conflict in the equal to operation.", 468);
        if (Find<TransactionStatement>(script).FindLast(it => it.Name is null) is { } last)
            session.HasUnknownTransaction = last is BeginTransactionStatement;
        return new DriverResponse([.. statements.SelectMany(Run)]);
    }

    private List<string?[]> Run(TSqlStatement statement)
    {
        var literals = Find<StringLiteral>(statement).ConvertAll(literal => literal.Value);
        var table = Find<NamedTableReference>(statement).FirstOrDefault()?.SchemaObject.BaseIdentifier.Value;
        switch (statement)
        {
            case CreateTableStatement create:
                _catalog[create.SchemaObjectName.BaseIdentifier.Value] =
                    [.. create.Definition.ColumnDefinitions.Select(Describe)];
                break;
            case AlterTableAddTableElementStatement alter:
                _catalog[alter.SchemaObjectName.BaseIdentifier.Value].AddRange(
                    alter.Definition.ColumnDefinitions.Select(Describe));
                break;
            case SelectStatement { QueryExpression: QuerySpecification query } when table == "columns":
                return _catalog.GetValueOrDefault(literals[0][1..^1].Replace("]]", "]", StringComparison.Ordinal), [])
                    .ConvertAll<string?[]>(
                        row => [row[0], FakeExpressions.TypeNameBy(query.SelectElements[1], row[1]!), .. row[2..]]);
            case UpdateStatement when table == "millrace_sink_offsets"
                && literals[0].StartsWith("millrace-", StringComparison.Ordinal):
                foreach (var (topic, partition) in PartitionsOf(statement))
                    _owners[(literals[1], topic, partition)] = literals[0];
                break;
            case SelectStatement when table == "millrace_sink_offsets":
                return [.. from it in PartitionsOf(statement)
                           let session = _owners.GetValueOrDefault((literals[0], it.Topic, it.Partition))
                           where session is not null
                           select new[] { it.Topic, it.Partition, null, session }];
            case SelectStatement when table == "foreign_key_columns"
                && Children.TryGetValue(literals[^1][1..^1], out var child):
                return [[null, child, "refers", "parent", "id", "CASCADE", "NO ACTION"]];
            case SelectStatement when table == "tables":
                return [.. _catalog.Keys.Select(known => new[] { "dbo", known, "1", "1" })];
            case DeleteStatement when table == "millrace_pipelines" && literals is [_, "copy"]:
                _copiedCommits = 0;
                break;
            case UpdateStatement when table == "millrace_pipelines" && literals is [_, "copy", _]:
                _copiedCommits++;
                break;
            case SelectStatement when table == "millrace_pipelines" && literals is [_, "copy"]:
                return [[$"{_copiedCommits}"]];
            case ExecuteStatement when literals is [var path, var name, "COLUMN"]
                && path[1..^1].Split("].[") is [var owner, var column]:
                _catalog[owner].Single(row => row[0] == column)[0] = name;
                break;
            case SelectStatement when Find<FunctionCall>(statement) is [{ FunctionName.Value: "COUNT" }]:
                return [["0"]];
        }
        return [];
    }

    private static IEnumerable<(string Topic, string Partition)> PartitionsOf(TSqlStatement statement) =>
        from both in Find<BooleanBinaryExpression>(statement)
        let topic = (both.FirstExpression as BooleanComparisonExpression)?.SecondExpression as StringLiteral
        let partition = (both.SecondExpression as BooleanComparisonExpression)?.SecondExpression as IntegerLiteral
        where topic is not null && partition is not null
        select (topic.Value, partition.Value);

    /// <summary>The row of sys.columns for a column.</summary>
    private static string?[] Describe(ColumnDefinition column)
    {
        var type = column.DataType.Name.BaseIdentifier.Value;
        var sizes = ((column.DataType as ParameterizedDataTypeReference)?.Parameters ?? [])
            .Select(size => size is MaxLiteral ? -1 : int.Parse(size.Value)).ToList();
        return
        [
            column.ColumnIdentifier.Value, type,
                $"{(sizes is [> 0] && type == "nvarchar" ? 2 * sizes[0] : sizes.FirstOrDefault())}",
            $"{sizes.FirstOrDefault()}", $"{sizes.LastOrDefault()}", "0", "0",
            type == "nvarchar" ? column.Collation?.Value ?? "SQL_Latin1_General_CP1_CI_AS" : null,
        ];
    }

    private sealed class Session(SqlServerStandIn server) : ISqlServerDriver
    {
        /// <summary>Whether a statement has begun a transaction, in which the driver refuses a bulk copy.</summary>
        public bool HasUnknownTransaction { get; set; }

        public Task<DriverResponse> SendAsync(DriverRequest request, CancellationToken cancellation)
        {
            lock (server.Batches)
                return Task.FromResult(server.Respond(request, this));
        }

        public ValueTask DisposeAsync() => default;
    }

    private sealed class Finder<T> : TSqlFragmentVisitor where T : TSqlFragment
    {
        public List<T> Found { get; } = [];

        public override void Visit(TSqlFragment fragment)
        {
            if (fragment is T match)
                Found.Add(match);
        }
    }
}
