using Millrace.Streams.Binding;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Npgsql;

namespace Millrace.Integration.Sql;

/// <summary>What an expression gives: its text and type, or the SQLSTATE and the message of its error.</summary>
internal sealed record Outcome(string? Text, string? Type, string? State = null, string? Message = null)
{
    public override string ToString() => State ?? $"{Text ?? "NULL"} of {Type}";
}

/// <summary>Evaluates an expression on PostgreSQL and in the engine.</summary>
internal sealed class ExpressionOracle(NpgsqlConnection connection)
{
    /// <summary>
    /// PostgreSQL itself says what is in scope: an expression whose parse tree has only the types that the engine has,
    /// and no aggregate, set or volatile function. If there is no tree, its words must name no other type.
    /// </summary>
    public const string Setup = """
        SET TIME ZONE 'UTC';
        SET statement_timeout = '60s';
        CREATE TEMP TABLE other_types AS SELECT oid, typname::text FROM pg_type t WHERE NOT EXISTS (
            SELECT FROM pg_type ours WHERE t.oid IN (ours.oid, ours.typarray) AND ours.typname IN ('bool', 'int2',
                'int4', 'int8', 'numeric', 'float4', 'float8', 'text', 'varchar', 'bpchar', 'bytea', 'uuid', 'jsonb',
                'date', 'time', 'timestamp', 'timestamptz', 'interval', 'unknown'));
        CREATE FUNCTION pg_temp.in_scope(expression text) RETURNS boolean LANGUAGE plpgsql AS $f$
        DECLARE tree text;
        BEGIN
            EXECUTE format('CREATE TEMP VIEW probe AS SELECT (%s) AS v', expression);
            SELECT substring(ev_action::text FROM ':targetList.*') INTO tree FROM pg_rewrite
                WHERE ev_class = 'probe'::regclass;
            DROP VIEW probe;
            RETURN tree !~ 'AGGREF|WINDOWFUNC|:funcretset true'
                AND NOT EXISTS (SELECT FROM regexp_matches(tree, ':\w*type(?:id)? (\d+)', 'g') m
                    JOIN other_types t ON t.oid = m[1]::oid WHERE m[1]::int > 15)
                AND NOT EXISTS (SELECT FROM regexp_matches(tree, ':funcid (\d+)', 'g') m
                    JOIN pg_proc p ON p.oid = m[1]::oid WHERE p.provolatile = 'v');
        EXCEPTION WHEN OTHERS THEN
            RETURN SQLSTATE LIKE '22%' AND expression !~* 'time with time zone' AND NOT EXISTS (SELECT FROM other_types
                JOIN regexp_split_to_table(regexp_replace(expression, '''[^'']*''', '', 'g'), '\W+') word
                ON typname = lower(word) AND typname NOT IN ('any', 'char'));
        END $f$;
        CREATE FUNCTION pg_temp.ask(expression text, OUT value text, OUT type text, OUT state text, OUT message text)
        LANGUAGE plpgsql AS $f$
        BEGIN
            EXECUTE format('SELECT CASE WHEN num_nulls(v) = 0 THEN concat(v) END, pg_typeof(v)::text '
                'FROM (SELECT %s AS v) q', expression) INTO value, type;
        EXCEPTION WHEN OTHERS THEN
            state := SQLSTATE;
            message := SQLERRM;
        END $f$;
        """;

    public static Outcome Ours(string expression, SqlTimeZone? zone = null)
    {
        try
        {
            Functions.BeginRow();
            var query = (SelectQuery)((SelectStatement)Parser.Parse($"SELECT {expression}")[0]).Query;
            var context = Catalog.Empty.Context with { TimeZone = zone ?? SqlTimeZone.Utc };
            var value = Binder.Bind(query.Items[0].Term, [], context).Typed();
            return new(SqlText.Format(value.Compile()([]), value.Type.In(context.TimeZone)),
                Comparable(Functions.Call("pg_typeof", value).Value.Text));
        }
        catch (SqlException e)
        {
            return new(null, null, e.State, e.Message);
        }
    }

    public async Task<bool> IsInScopeAsync(string expression, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("SELECT pg_temp.in_scope($1)", connection);
        command.Parameters.Add(new() { Value = expression });
        return (bool)(await command.ExecuteScalarAsync(cancellation))!;
    }

    public async Task<Outcome> TheirsAsync(string expression, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("SELECT * FROM pg_temp.ask($1)", connection);
        command.Parameters.Add(new() { Value = expression });
        await using var row = await command.ExecuteReaderAsync(cancellation);
        await row.ReadAsync(cancellation);
        return new(row[0] as string, Comparable(row[1] as string), row[2] as string, row[3] as string);
    }

    /// <summary>In the engine, varchar without a length is text.</summary>
    private static string? Comparable(string? type) => type?.Replace("character varying", "text");
}
