using Millrace.Broker;
using Millrace.Core.Configs;
using Millrace.Web.Access;
using Millrace.Web.Sql;

namespace Millrace.Configuration;

/// <summary>Validates the settings of the SQL port, and reports those without effect.</summary>
internal static class SqlPortReader
{
    /// <summary>Returns null if there is no SQL port.</summary>
    public static SqlPortSettings? Read(
        BrokerSettings broker, IReadOnlyList<BrokerListener> listeners, HttpSettings http,
        IReadOnlyDictionary<string, GivenValue> given, SettingsReport report)
    {
        if (broker[SqlConfigs.Listeners].Length == 0)
        {
            foreach (var key in new string[] { SqlConfigs.Tls, SqlConfigs.MaxConnections }.Where(given.ContainsKey))
                report.Warn(given[key], $"no effect, {SqlConfigs.Listeners} is not set");
            return null;
        }

        if (ListenAddress.Parse(broker[SqlConfigs.Listeners], out var problem) is not { } address)
        {
            report.Refuse(given[SqlConfigs.Listeners], problem);
            return null;
        }

        var tls = SqlConfigs.HasOwnTls(broker) ? SqlConfigs.TlsListener
            : !broker[SqlConfigs.Tls] ? null
            : http.TlsListener ?? listeners.FirstOrDefault(it => it.Protocol.UsesTls && !it.IsProtected)?.Name;
        if (tls is null && broker[SqlConfigs.Tls] && given.TryGetValue(SqlConfigs.Tls, out var wanted))
            report.Refuse(wanted, $"needs a certificate: set {TlsConfigs.KeystoreLocation}");
        return new SqlPortSettings(address, tls, broker[SqlConfigs.MaxConnections]);
    }
}
