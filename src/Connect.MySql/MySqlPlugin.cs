using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.MySql;

/// <summary>The connectors for MySQL and MariaDB.</summary>
public static class MySqlPlugin
{
    public const string MySqlClass = "io.debezium.connector.mysql.MySqlConnector";
    public const string MariaDbClass = "io.debezium.connector.mariadb.MariaDbConnector";

    public static IConnectorPlugin ForMySql() => new CapturePlugin(new MySqlKind("MySQL", MySqlClass));

    public static IConnectorPlugin ForMariaDb() => new CapturePlugin(new MySqlKind("MariaDB", MariaDbClass));
}
