using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Migrations;
using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Jdbc.Postgres.Cutover;

/// <summary>Compares the rights and settings that each login of the application has in two PostgreSQL databases.
/// </summary>
internal sealed class PostgresLogins(Database database, CutoverContext context) : ICutoverStep
{
    private SqlDialect Dialect => database.Dialect;

    /// <summary>Whether the login would get errors. With the other differences it would get other results.</summary>
    public static bool IsOfAccess(Difference difference) =>
        difference.Kind is Kinds.Rights or Kinds.Ownership or Kinds.Login;

    public async Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation)
    {
        var isFromPostgres = context.Tables is [{ Creation.Product: TypeMapping.Postgres }, ..];
        var isToPostgres = database.Settings.Url.Product == Product.Postgres;
        if (isFromPostgres != isToPostgres)
            context.Report("not compared between these products: the rights and settings of the application's logins");
        return isFromPostgres && isToPostgres ? await CompareAsync(cancellation) : [];
    }

    private async Task<List<Difference>> CompareAsync(CancellationToken cancellation)
    {
        var tables = string.Join(", ", context.Tables.Select(it => Dialect.Literal(it.Table.Names.FullName)));
        var all = await InSourceAsync(LoginQueries.Logins(tables), SourceLogin.Of);
        var roles = await InTargetAsync(
            LoginQueries.Roles, row => new TargetRole(row[0]!, row[1] == "t", row[2] == "t", row[3] == "t"));
        var superusers = roles.Where(role => role.IsSuperuser).Select(role => role.Name).ToHashSet();
        var settings = new LoginSettings(await InSourceAsync(GivenSetting.Query, GivenSetting.Of),
            await InTargetAsync(GivenSetting.Query, GivenSetting.Of), Dialect, database.Settings.Url.Database,
            context.Report);
        var logins = all.Where(it => !it.OnlyReplicates(all)).ToLookup(it => it.IsUnrelated);
        var found = new List<Difference>();
        foreach (var login in logins[false])
            found.AddRange(await LossesAsync(login));
        if (!logins[false].Any(it => it.ActsAsOwner || RoleOf(it) is { CanLogIn: true }))
            found.AddRange(settings.Find(login: null, successor: null));
        foreach (var login in logins[true])
        {
            foreach (var loss in (await LossesAsync(login)).Except(found))
                context.Report($"warning: {loss}" + (loss.Statement is { } sql ? $". Fix: run {sql}" : ""));
        }
        return [.. found.Distinct()];

        TargetRole? RoleOf(SourceLogin login) => roles.Find(it => it.Name == login.Name);

        async Task<IEnumerable<Difference>> LossesAsync(SourceLogin login)
        {
            var role = RoleOf(login);
            if (role is { CanLogIn: true })
            {
                var ofSettings = settings.Find(login.Name, login.Name);
                if (role.IsSuperuser || LacksAcceptedRole(login))
                    return ofSettings;
                var query = LoginQueries.Rights(tables, Dialect.Literal(login.Name));
                return new LoginRights(login, superusers, context.Accepted, Dialect)
                    .Find(await InSourceAsync(query, ObjectRights.Of), await InTargetAsync(query, ObjectRights.Of))
                    .Concat(ofSettings);
            }
            if (login.ActsAsOwner)
            {
                var successor = roles.Single(it => it.IsPipelines).Name;
                context.Report($"the target has no login {login.Name}, so the application must log in as {successor}");
                return settings.Find(login.Name, successor);
            }
            if (!login.IsNamed || LacksAcceptedRole(login))
                return [];
            var statement = $"{(role is null ? "CREATE" : "ALTER")} ROLE {Dialect.Quote(login.Name)} LOGIN";
            return [new Difference(Kinds.Login, login.Name, Difference.Missing) { Statement = statement }];
        }

        async Task<List<T>> InSourceAsync<T>(string sql, Converter<string?[], T> parse) =>
            (await context.View.QueryAsync(PostgresDefinitions.Session, sql, cancellation)).ConvertAll(parse);

        async Task<List<T>> InTargetAsync<T>(string sql, Converter<string?[], T> parse) =>
            (await new TargetDefinitions(database).QueryAsync(sql, cancellation)).ConvertAll(parse);
    }

    /// <summary>Whether the user has accepted that one of its roles, or its membership in one, is missing.</summary>
    private bool LacksAcceptedRole(SourceLogin login) => login.Roles.Except([login.Name])
        .Any(role => context.Accepted.Contains(role) || context.Accepted.Contains($"{role}.{login.Name}"));

    private sealed record TargetRole(string Name, bool CanLogIn, bool IsSuperuser, bool IsPipelines);
}
