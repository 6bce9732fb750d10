using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Jdbc.Objects.Shown;

/// <summary>Compares what two servers give an application's sessions: settings and roles.</summary>
internal sealed class ShownServers(ShownDatabase source, ShownDatabase copy, StoredPrograms programs)
{
    /// <summary>MySQL 8 always behaves as with NO_AUTO_CREATE_USER, and no longer has that mode.</summary>
    private const string Settings = """
        SELECT 'time_zone', IF(zone IN ('UTC', 'Etc/UTC', 'GMT'), '+00:00', zone)
          FROM (SELECT IF(@@global.time_zone = 'SYSTEM', @@system_time_zone, @@global.time_zone) AS zone) zones
        UNION ALL SELECT 'sql_mode', TRIM(',' FROM REPLACE(CONCAT(@@global.sql_mode, ','), 'NO_AUTO_CREATE_USER,', ''))
        """;

    /// <summary>The two products' modes differ even by default.</summary>
    public async Task<IEnumerable<Difference>> SettingsAsync() =>
        from theirs in await source.RowsAsync(Settings)
        join own in await copy.RowsAsync(Settings) on theirs[0] equals own[0]
        where theirs[1] != own[1] && (own[0] != "sql_mode" || source.IsMariaDb == copy.IsMariaDb)
        select new Difference(Kinds.Setting, own[0],
            $"the source's server has '{theirs[1]}', and the target's '{own[1]}'. Change the server's configuration");

    /// <param name="grants">The source's, in this database.</param>
    /// <param name="accounts">The target's.</param>
    public async Task<IEnumerable<Difference>> MembershipsAsync(List<ShownGrant> grants, HashSet<string> accounts)
    {
        if (source.IsMariaDb || copy.IsMariaDb)
            return [];
        var (wanted, present) = (await source.MembershipsAsync(), await copy.MembershipsAsync());
        var entitled = grants.Select(grant => grant.Account).ToHashSet();
        while (wanted.Find(it => entitled.Contains(it.Role) && !entitled.Contains(it.Member)) is { } further)
            entitled.Add(further.Member);
        return from it in wanted.Except(present)
               where entitled.Contains(it.Role) && accounts.Contains(it.Member) && it.Member != copy.Login
               let name = $"{StoredPrograms.Bare(it.Role)}.{StoredPrograms.Bare(it.Member)}"
               select new Difference(it.IsDefault ? "default role" : Kinds.Membership, name, Difference.Missing)
               { Statement = StatementOf(it) };

        string StatementOf(ShownMembership it)
        {
            var defaults = wanted.Union(present).Where(other => other.IsDefault && other.Member == it.Member)
                .Select(other => programs.Quoted(other.Role));
            return (it.IsDefault ? $"SET DEFAULT ROLE {string.Join(", ", defaults)}"
                : $"GRANT {programs.Quoted(it.Role)}") + $" TO {programs.Quoted(it.Member)}";
        }
    }
}
