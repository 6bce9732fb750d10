using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

internal sealed partial class PgCatalog
{
    /// <summary>The functions has_table_privilege and the like, which answer only for the session's own user.</summary>
    private Expr? OfPrivileges(string name, Expr[] args)
    {
        if (!name.StartsWith("has_", StringComparison.Ordinal) && name != "pg_has_role")
            return null;
        var withoutUser = name == "has_column_privilege" ? 3 : 2;
        if (args.Length != withoutUser && args.Length != withoutUser + 1)
            return null;
        var subject = args[^withoutUser];
        var privileges = args[^1].Expect(SqlType.Text, "the privilege");
        var answer = name switch
        {
            "has_table_privilege" or "has_any_column_privilege" or "has_column_privilege" =>
                OnRelation(name, subject, privileges),
            "has_schema_privilege" => Functions.Call(
                "not", Functions.Call("is null", Cast(subject, SystemTypes.Identifier("regnamespace")) ?? subject)),
            "has_database_privilege" or "has_type_privilege" or "has_function_privilege"
                or "has_tablespace_privilege" or "has_language_privilege" => Expr.True,
            "has_sequence_privilege" => Boolean(false),
            "pg_has_role" => IsUser(subject),
            _ => null,
        };
        if (answer is null || args.Length == withoutUser)
            return answer;
        return Expr.Call(name, SqlType.Boolean, [IsUser(args[0]), answer], all => row => all[0](row).IsTrue
            ? all[1](row) : throw SqlException.Unsupported($"{name} for another user", hint: "Use: millrace acl list"));
    }

    private Expr IsUser(Expr role) => Functions.Call("=", role, role.Type.IsInteger
        ? Expr.Literal(Datum.Of(Objects.User.Oid), SqlType.BigInt) : Text(Objects.User.Name));

    private Expr OnRelation(string name, Expr relation, Expr privileges)
    {
        _needsPrivileges = true;
        if (Objects is not { Visible: { Readable: { } readable, Writable: { } writable } } objects)
            throw Interrupt();
        return Expr.Call(name, SqlType.Boolean, [ClassOid(relation), privileges], all => row =>
            objects.ClassOf(all[0](row).Long) is { } found && all[1](row) is { IsNull: false } list
                ? Datum.Of(list.Text.Split(',', StringSplitOptions.TrimEntries).Any(it => IsGranted(found, it)))
                : default);

        bool IsGranted(PgClass on, string privilege) => privilege.ToUpperInvariant() switch
        {
            "SELECT" => on.Entry is null || readable.Contains(on.Entry.Name),
            "INSERT" => on is { Kind: "r", Entry: { } entry } && writable.Contains(entry.Name),
            "UPDATE" or "DELETE" or "TRUNCATE" or "REFERENCES" or "TRIGGER" => false,
            var other when other.EndsWith(" WITH GRANT OPTION", StringComparison.Ordinal) => false,
            _ => throw new SqlException(SqlState.InvalidParameter, $"unrecognized privilege type: \"{privilege}\""),
        };
    }
}
