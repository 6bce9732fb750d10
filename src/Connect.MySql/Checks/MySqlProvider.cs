using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Pipelines.Products;

namespace Millrace.Connect.MySql.Checks;

/// <summary>Recognizes a managed service, where no user may set variables and the binlog has its own expiry.</summary>
internal sealed class MySqlProvider(Server server)
{
    private const string Expiry = "binlog_expire_logs_seconds", Week = "604800";
    private const string KeepOnRds =
        "as the master user, run CALL mysql.rds_set_configuration('binlog retention hours', 168);";

    private const int SecondsPerHour = 3600, SecondsPerDay = 86_400;

    private Cloud _cloud;

    /// <summary>Null if RDS does not show its setting to this user.</summary>
    private long? _rdsHours;

    private enum Cloud
    {
        None,
        Rds,
        Aurora,
        CloudSql,
        Azure,
    }

    public string EnableBinlog => _cloud switch
    {
        Cloud.Rds => "turn on the automated backups of the RDS instance, with a retention period of at least 1 day",
        Cloud.Aurora => $"{Set("binlog_format", "ROW")}, and reboot the writer",
        Cloud.CloudSql => "enable point-in-time recovery: gcloud sql instances patch INSTANCE --enable-bin-log",
        _ => "add log_bin to its configuration file and restart it",
    };

    public async Task RecognizeAsync(CancellationToken cancellation)
    {
        _rdsHours = await RdsHoursAsync(cancellation);
        _cloud = server.Setting("version").Split('-') switch
        {
            _ when server.Setting("aurora_version").Length > 0 => Cloud.Aurora,
            _ when _rdsHours is not null || server.Setting("basedir").Split('/') is ["", "rdsdbbin", ..] => Cloud.Rds,
            var words when words.Contains("google") => Cloud.CloudSql,
            var words when words.Contains("azure") || server.Setting("aad_auth_only").Length > 0 => Cloud.Azure,
            _ => Cloud.None,
        };
    }

    public string Set(string name, string value) => _cloud switch
    {
        Cloud.Rds => $"set {name} to {value} in the DB parameter group of the RDS instance",
        Cloud.Aurora => $"set {name} to {value} in the DB cluster parameter group",
        Cloud.CloudSql => $"set the database flag {name} of the Cloud SQL instance to {value}",
        Cloud.Azure => $"set the server parameter {name} to {value} in the Azure portal",
        _ when server.IsMariaDb => $"SET GLOBAL {name} = {value}; -- and put it into the server's configuration file",
        _ => $"SET PERSIST {name} = {value};",
    };

    /// <summary>An expiry of 0 means never to MySQL, but at once to RDS and Azure.</summary>
    public Finding? CheckRetention()
    {
        var isRds = _cloud is Cloud.Rds or Cloud.Aurora;
        var seconds = isRds ? _rdsHours * SecondsPerHour
            : server.Setting(Expiry) is { Length: > 0 } kept ? Server.Number(kept) : null;
        return seconds switch
        {
            null when isRds => Hint("binlog_retention", "RDS keeps no binlog by default, and the user may not read "
                + "its setting in mysql.rds_configuration"),
            0 when isRds || _cloud == Cloud.Azure => Hint(SourceScheme.LogNotKept,
                "the service deletes each binlog file as soon as it can, so a short stop or a snapshot causes a gap"),
            > 0 and < SecondsPerDay => Hint(
                "binlog_retention", $"the binlog is kept for {seconds} s, so a longer stop or snapshot causes a gap"),
            _ => null,
        };

        Finding Hint(string name, string problem) =>
            new(name, problem, isRds ? KeepOnRds : Set(Expiry, Week)) { Severity = Severity.Hint };
    }

    private async Task<long?> RdsHoursAsync(CancellationToken cancellation)
    {
        try
        {
            return await server.QueryAsync("SELECT CAST(value AS UNSIGNED) FROM mysql.rds_configuration "
                + "WHERE name = 'binlog retention hours'", cancellation) is [[var hours]] ? Server.Number(hours) : null;
        }
        catch (MySqlServerException e) when (!TransientErrors.OfMySql(e.Code, e.Message))
        {
            return null;
        }
    }
}
