using Millrace.Connect.Jdbc.Config;
using MySqlConnector;

namespace Millrace.Connect.Jdbc.MySql;

/// <summary>Gives MySQL's driver the stores of a JDBC URL.</summary>
internal static class MySqlStores
{
    /// <summary>Call before the connection opens. The driver takes the own certificate without its chain.</summary>
    /// <exception cref="ConnectorException">A keystore or truststore cannot be used.</exception>
    public static void Use(this MySqlConnection connection, DriverStores stores)
    {
        connection.RemoteCertificateValidationCallback = stores.NewValidation();
        if (stores.Own() is not [var own, ..])
            return;
        connection.ProvideClientCertificatesCallback = certificates =>
        {
            certificates.Add(own);
            return ValueTask.CompletedTask;
        };
    }
}
