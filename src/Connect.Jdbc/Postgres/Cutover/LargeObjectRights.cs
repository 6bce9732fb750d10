using System.Globalization;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Migrations;

namespace Millrace.Connect.Jdbc.Postgres.Cutover;

/// <summary>Compares the owners and grants of large objects.</summary>
internal sealed class LargeObjectRights(Database database, ISourceSnapshot view)
{
    private const string Owner = "OWNER";

    /// <summary>An object, a right, the role that has it or NULL for PUBLIC, and whether that is the login.</summary>
    private const string Rights = $"""
        SELECT m.oid, kind, rolname, rolname = session_user FROM pg_largeobject_metadata m CROSS JOIN LATERAL (
            SELECT '{Owner}' AS kind, lomowner AS holder
            UNION SELECT privilege_type, grantee FROM aclexplode(lomacl) WHERE grantee <> lomowner) rights
          LEFT JOIN pg_roles r ON r.oid = holder
        """;

    /// <summary>
    /// The statements that the target lacks, and whether its login can run each. What the source's login owns stays
    /// with the target's, unless that has the role too.
    /// </summary>
    public async Task<List<(string Sql, bool IsPossible)>> MissingAsync(
        IReadOnlySet<uint> oids, CancellationToken cancellation)
    {
        var present = await database.QueryAsync(Rights, cancellation);
        var wanted = await view.QueryAsync(PostgresDefinitions.Session, Rights, cancellation);
        var roles = (await database.QueryAsync("SELECT rolname, pg_has_role(oid, 'USAGE') FROM pg_roles", cancellation))
            .ToDictionary(row => row[0]!, row => row[1] == "t");
        var owners = present.Where(row => row[1] == Owner).Select(row => (row[0], row[2])).ToHashSet();
        var missing = new List<(string, bool)>();
        foreach (var row in wanted.ExceptBy(present.Select(IdentityOf), IdentityOf))
        {
            var (oid, right, role) = (uint.Parse(row[0]!, CultureInfo.InvariantCulture), row[1], row[2]);
            var isPossible = role is null || (roles.TryGetValue(role, out var isHeld) && (isHeld || right != Owner));
            if (!oids.Contains(oid) || (!isPossible && row[3] == "t") || owners.Contains((row[0], role)))
                continue;
            var holder = role is null ? "PUBLIC" : database.Dialect.Quote(role);
            missing.Add((right == Owner ? $"ALTER LARGE OBJECT {oid} OWNER TO {holder}"
                : $"GRANT {(right == "UPDATE" ? right : "SELECT")} ON LARGE OBJECT {oid} TO {holder}", isPossible));
        }
        return missing;

        static (string?, string?, string?) IdentityOf(string?[] row) => (row[0], row[1], row[2]);
    }
}
