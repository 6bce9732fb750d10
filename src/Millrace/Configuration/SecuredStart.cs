using Millrace.Base.Io;
using Millrace.Broker;
using Millrace.Broker.Io.Disk;
using Millrace.Core.Configs;
using Millrace.Core.Security;

namespace Millrace.Configuration;

/// <summary>What a server with logins checks at its start beyond its settings: file modes, and that users exist.
/// </summary>
internal static class SecuredStart
{
    /// <summary>Creates missing data directories so that only their owner may enter them.</summary>
    public static void CreateDataDirectories(ServerSettings settings)
    {
        foreach (var data in SecuredDirectories(settings))
        {
            try
            {
                PrivateFiles.CreateDirectory(data);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // Opening the directory fails in the same way, and reports it with a remedy.
            }
        }
    }

    /// <param name="settings">The server's settings.</param>
    /// <param name="hasScramUsers">Whether the cluster's metadata has any.</param>
    public static IEnumerable<string> Warnings(ServerSettings settings, bool hasScramUsers) =>
        OpenFiles(settings).Concat(
            !settings.HttpPort.RequiresLogin || hasScramUsers
            || settings.Broker.Given.ContainsKey(SaslConfigs.InitialCredentials) ? [] : WithoutUsers(settings));

    private static string[] SecuredDirectories(ServerSettings settings) => settings.HttpPort.RequiresLogin
        ? DataDirectories.AllPaths(settings.Broker[LogDirConfigs.Directories], settings.Broker)
        : [];

    private static IEnumerable<string> OpenFiles(ServerSettings settings)
    {
        var broker = settings.Broker;
        foreach (var data in SecuredDirectories(settings)
            .Where(it => IsOpen(new DirectoryInfo(it), UnixFileMode.OtherExecute)))
            yield return $"Every user of this machine can read the data directory {data}. Run chmod o-rwx on it.";

        // With ssl.key.location, the keystore is only the public chain.
        var keys = settings.Listeners.Where(it => it.Protocol.UsesTls).Select(it => it.Name)
            .Append(settings.HttpPort.TlsListener).Append(settings.SqlPort?.TlsListener)
            .Append(settings.MqttPort?.TlsListener).OfType<string>().Select(broker.OfListener)
            .Select(it => it.Find(TlsConfigs.KeyLocation) is { Length: > 0 } key ? key
                : it.Find(TlsConfigs.KeystoreLocation))
            .Append(broker.Given.GetValueOrDefault(EncryptionConfigs.MasterKeyFile));
        foreach (var file in keys.Distinct())
        {
            if (file is { Length: > 0 } && IsOpen(new FileInfo(file), UnixFileMode.OtherRead))
                yield return $"Every user of this machine can read the key file {file}. Run chmod 600 on it.";
        }
    }

    /// <summary>Whether other users have the access, and may pass through every directory above.</summary>
    private static bool IsOpen(FileSystemInfo entry, UnixFileMode access) =>
        !OperatingSystem.IsWindows() && entry.Exists && entry.UnixFileMode.HasFlag(access)
        && (Path.GetDirectoryName(entry.FullName) is not { } parent
            || IsOpen(new DirectoryInfo(parent), UnixFileMode.OtherExecute));

    private static IEnumerable<string> WithoutUsers(ServerSettings settings)
    {
        var sasl = settings.Listeners.Where(it => it.Protocol.UsesSasl).Select(it => it.Name).ToList();
        foreach (var name in sasl.Where(name =>
            new SaslSettings(settings.Broker, name).Mechanisms.All(it => ScramCredentials.NumberOf(it) is not null)))
        {
            yield return $"No client can log in on listener {name}: it offers only SCRAM, and there is no SCRAM user. "
                + $"Set {SaslConfigs.InitialCredentials}=SCRAM-SHA-512=[name=NAME,password=PASSWORD], with a mechanism "
                + "of the listener, and restart.";
        }

        var http = settings.HttpPort;
        var takesCertificates = http.TlsListener is { } tls && settings.Broker.OfListener(tls)
            .Find(TlsConfigs.ClientAuth)?.ToUpperInvariant() is "REQUIRED" or "REQUESTED";
        if (sasl.Count == 0 && http.Oidc is null && !takesCertificates && settings.Cluster is not { IsBroker: false })
        {
            yield return "The HTTP port requires a login but can accept none, so the console and the REST API are "
                + $"unusable. For client certificates, set http.listeners=https://{settings.Http} and "
                + "listener.name.https.ssl.client.auth=requested. For passwords, add a SASL listener and a user.";
        }
    }
}
