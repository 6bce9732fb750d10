namespace Millrace.Connect.Postgres.Checks;

/// <summary>Words a fix for a managed service, where no user is a superuser.</summary>
/// <param name="role">The result of <see cref="RoleSql"/>.</param>
internal sealed class PostgresProvider(string? role)
{
    /// <summary>Finds the role by which a service is known. A superuser's server has it only from a dump.</summary>
    public const string RoleSql = $"""
        SELECT min(rolname::text) FROM pg_roles WHERE current_setting('is_superuser') = 'off'
          AND rolname IN ('{Rds}', '{CloudSql}', '{Azure}', '{Neon}', '{Supabase}', '{Aiven}', '{DigitalOcean}')
        """;

    private const string Rds = "rds_superuser", CloudSql = "cloudsqlsuperuser", Azure = "azure_pg_admin";
    private const string Neon = "neon_superuser", Supabase = "supabase_admin", Aiven = "avnadmin";
    private const string DigitalOcean = "doadmin";

    /// <summary>Null for a server that is not managed.</summary>
    public string? EnableDecoding => role switch
    {
        Rds => SetAndRestart("rds.logical_replication", "1"),
        CloudSql => SetAndRestart("cloudsql.logical_decoding", "on"),
        Neon => "enable logical replication in the project's settings, in the Neon Console",
        _ => SetAndRestart("wal_level", "logical"),
    };

    /// <param name="user">Quoted.</param>
    public string GrantReplication(string user) => role switch
    {
        null => $"ALTER ROLE {user} REPLICATION;",
        Rds => $"as the master user, run GRANT rds_replication TO {user};",
        Neon => "use a role that was created in the Neon Console, CLI or API. One from SQL cannot get the attribute",
        _ => $"as the service's admin user, run ALTER ROLE {user} REPLICATION;",
    };

    public string Raise(string setting, int value) =>
        SetAndRestart(setting, $"{value}") ?? $"ALTER SYSTEM SET {setting} = {value}; and restart PostgreSQL";

    /// <summary>Null for a server that is not managed.</summary>
    public string? Set(string setting, string value) => role switch
    {
        null => null,
        Rds => $"set {setting} to {value} in the DB parameter group of RDS, or the cluster's in Aurora",
        CloudSql => $"set the database flag {setting} of the Cloud SQL instance to {value}",
        Azure => $"set the server parameter {setting} to {value} in the Azure portal",
        Neon => $"ask Neon's support to set {setting} to {value}",
        Supabase =>
            $"run supabase --experimental --project-ref PROJECT postgres-config update --config {setting}={value}",
        _ => $"set {setting} to {value} in the service's configuration, or ask its support to",
    };

    private string? SetAndRestart(string setting, string value) =>
        role is Rds or CloudSql or Azure ? $"{Set(setting, value)}, and restart the instance" : Set(setting, value);
}
