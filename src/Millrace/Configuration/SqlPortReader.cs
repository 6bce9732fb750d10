using System.Net;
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
        if (SqlConfigs.IsOff(broker))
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
        var isDefault = !given.ContainsKey(SqlConfigs.Listeners);
        if (isDefault && WhatItLacks(broker, tls, listeners, http) is { } protection)
        {
            report.Warnings.Add($"The SQL port stays closed, because it would lack the {protection} of another port. "
                + $"Set {SqlConfigs.Listeners} to {address} to open it, or to off.");
            return null;
        }

        return new SqlPortSettings(address, tls, broker[SqlConfigs.MaxConnections]) { IsDefault = isDefault };
    }

    /// <summary>The warning of a server that continues without its default SQL port.</summary>
    public static string Busy(IPEndPoint address) =>
        $"The SQL port is off, because another program listens on {address}, and 'millrace sql' would reach that "
        + "one. Give --sql another address, or off.";

    /// <summary>
    /// Compares the port with the HTTP port, whose logins it shares, and with the Kafka listeners if they all agree.
    /// Returns null if it is protected as well as those.
    /// </summary>
    private static string? WhatItLacks(
        BrokerSettings broker, string? tls, IReadOnlyList<BrokerListener> listeners, HttpSettings http)
    {
        if (tls is null && Others(name => name is not null))
            return "TLS";
        return !NeedsCertificate(tls) && Others(NeedsCertificate) ? "client certificates" : null;

        bool Others(Func<string?, bool> hasProtection) => hasProtection(http.TlsListener)
            || (listeners.Count > 0 && listeners.All(it => hasProtection(it.Protocol.UsesTls ? it.Name : null)));

        bool NeedsCertificate(string? listener) => listener is not null && "required".Equals(
            broker.OfListener(listener).Find(TlsConfigs.ClientAuth), StringComparison.OrdinalIgnoreCase);
    }
}
