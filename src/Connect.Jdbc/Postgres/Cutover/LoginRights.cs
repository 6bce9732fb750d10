using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Cutover;
using static Millrace.Connect.Jdbc.Postgres.Cutover.LoginQueries;

namespace Millrace.Connect.Jdbc.Postgres.Cutover;

/// <summary>A login with rights on what a pipeline copies from PostgreSQL.</summary>
/// <param name="Replicates">Whether it is the capture's, or has the attribute REPLICATION.</param>
/// <param name="ActsAsOwner">Whether it owns a table, or is a member of a role that does.</param>
/// <param name="IsGrantedWrites">Whether it may write a table other than by ownership.</param>
/// <param name="IsNamed">False if its rights come only from PUBLIC and predefined roles.</param>
/// <param name="Roles">The login, and all roles that it is a member of.</param>
internal sealed record SourceLogin(string Name, bool Replicates, bool BypassesRowSecurity, bool IsOwner,
    bool ActsAsOwner, bool IsGrantedWrites, bool IsNamed, IReadOnlyList<string> Roles)
{
    public static SourceLogin Of(string?[] row) => new(row[0]!, row[1] == "t", row[2] == "t", row[3] == "t",
        row[4] == "t", row[5] == "t", row[6] == "t", row[7]!.Split('\n'));

    /// <summary>Whether it only reads, and either monitors the server or has no rights beyond general ones.</summary>
    public bool IsUnrelated => !ActsAsOwner && !IsGrantedWrites && (!IsNamed || Roles.Contains("pg_monitor"));

    /// <summary>A capture may be a member of the tables' owner only in order to publish them.</summary>
    public bool OnlyReplicates(List<SourceLogin> all) => Replicates && !IsOwner && !IsGrantedWrites
        && (!ActsAsOwner || all.Exists(other => other.Name != Name && (other.ActsAsOwner || other.IsGrantedWrites)));
}

/// <summary>What one login may do with one object.</summary>
/// <param name="Kind">The object's keyword in GRANT.</param>
internal sealed record ObjectRights(string Kind, string Name, string Quoted, string Owner, IReadOnlyList<string> Rights)
{
    /// <summary>The same in both databases.</summary>
    public string Key => Kind == "DATABASE" ? Kind : $"{Kind} {Quoted}";

    public static ObjectRights Of(string?[] row) =>
        new(row[0]!, row[1]!, row[2]!, row[3]!, row[4]?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? []);
}

/// <summary>Says which rights a login loses on the objects that both databases have. Pure.</summary>
/// <param name="superusers">The target's, whose rights no statement may pass on.</param>
/// <param name="accepted">The names of the accepted differences, whose consequences are not reported again.</param>
internal sealed class LoginRights(
    SourceLogin login, IReadOnlySet<string> superusers, IReadOnlyList<string> accepted, SqlDialect dialect)
{
    private string Role => dialect.Quote(login.Name);

    public IEnumerable<Difference> Find(List<ObjectRights> source, List<ObjectRights> target)
    {
        var lost = (
            from theirs in source
            join own in target on theirs.Key equals own.Key
            where theirs.Rights is not [AllRows] && !IsAccepted(own)
            select own with { Rights = [.. theirs.Rights.Except(own.Rights)] }).ToList();
        var owned = lost.FindAll(it => it.Rights.Contains(Owner));

        // Before version 15 every role may create in the schema public, but only an owner runs migrations.
        string[] ungranted = owned.Count > 0 ? [Owner, AllRows] : [Owner, AllRows, "CREATE"];
        var denied = lost.Select(it => it with { Rights = [.. it.Rights.Except(ungranted)] })
            .Where(it => it.Rights.Count > 0).ToList();
        if (denied.Count > 0)
            yield return Loss(Kinds.Rights, $"in the target, this login lacks privileges on {NamesOf(denied)}",
                denied.GroupBy(it => $"{string.Join(", ", it.Rights)} ON {it.Kind}", it => it.Quoted)
                    .Select(same => $"GRANT {same.Key} {string.Join(", ", same)} TO {Role}"));
        if (owned.Count > 0)
            yield return Loss(Kinds.Ownership, $"in the target, this login cannot alter {NamesOf(owned)}. "
                + "The fix needs an administrator", owned.Select(Transfer));
        if (lost.FindAll(it => it.Rights.Contains(AllRows)) is [_, ..] hidden)
            yield return Loss(Kinds.RowSecurity, $"only the target hides rows of {NamesOf(hidden)} from this login",
                login.BypassesRowSecurity ? [$"ALTER ROLE {Role} BYPASSRLS"]
                    : hidden.Intersect(owned).Select(Transfer));
    }

    private static string NamesOf(List<ObjectRights> objects) => NameList.Of(objects.Select(it => it.Name));

    private bool IsAccepted(ObjectRights subject) => accepted.Contains(subject.Name)
        || login.Roles.Append("PUBLIC").Any(role => accepted.Contains($"{subject.Name}.{role}"));

    /// <summary>A membership leaves the objects with the pipeline's login, which still has to write them.</summary>
    private string Transfer(ObjectRights subject) => superusers.Contains(subject.Owner)
        ? $"ALTER {subject.Kind} {subject.Quoted} OWNER TO {Role}"
        : $"GRANT {dialect.Quote(subject.Owner)} TO {Role}";

    private Difference Loss(string kind, string detail, IEnumerable<string> statements) => new(kind, login.Name, detail)
    {
        Statement = string.Join(";\n", statements.Distinct()) is { Length: > 0 } sql ? sql : null,
    };
}
