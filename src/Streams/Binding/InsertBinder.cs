using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>Plans INSERT statements.</summary>
internal static class InsertBinder
{
    /// <exception cref="SqlException">The statement is invalid.</exception>
    public static Insertion Bind(InsertStatement insert, BindContext context)
    {
        var name = insert.Target;
        var target = context.Find(name)
            ?? throw SqlException.Unknown(SqlState.UndefinedTable, "relation", $"{name}", context.Names(), name.At);
        if (target is not { Kind: ObjectKind.Stream or ObjectKind.Table, Topic: not null })
            throw new SqlException(SqlState.WrongObjectType, $"\"{target.Name}\" is not a stream or a table", name.At);
        if (target.IsDebezium)
            throw SqlException.Unsupported("INSERT into a Debezium topic", name.At, "Write to its database.");
        if (target.HasEngineTopic)
            throw SqlException.Unsupported($"INSERT into the engine's own topic {target.Topic}", name.At);
        var columns = ColumnsOf(insert, target, context);
        var plan = Binder.PlanInsert(insert.Query, insert.Emit, columns.ConvertAll(i => target.Columns[i]), context);
        return !insert.IsContinuous || plan.Root.IsAppendOnly ? new Insertion(target, columns, plan)
            : throw SqlException.Unsupported("a continuous INSERT of rows that can be updated", insert.Emit.At,
                "Use CREATE MATERIALIZED VIEW, or a window with EMIT ON WINDOW CLOSE.");
    }

    private static List<int> ColumnsOf(InsertStatement insert, Relation target, BindContext context)
    {
        var stored = target.Columns.Index().Where(it => it.Item.Computed is null).Select(it => it.Index).ToList();
        if (insert.Columns.Count == 0)
            return insert.Query is ValuesQuery values ? [.. stored.Take(values.Rows[0].Count)] : stored;
        var named = insert.Columns.Select(name => new Term(TermKind.Name, name.Text, name.At))
            .Select(term => stored[Binder.Bind(term, stored.Select(i => target.Columns[i]), context).Index]).ToList();
        return named.Distinct().Count() == named.Count ? named : throw new SqlException(
            SqlState.DuplicateColumn, "a column is specified more than once", insert.Columns[^1].At);
    }
}
