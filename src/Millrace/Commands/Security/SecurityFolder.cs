using System.CommandLine;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Millrace.Base.Io;
using Millrace.Configuration;
using Millrace.Credentials.Certificates;

namespace Millrace.Commands.Security;

/// <summary>The folder of <c>security init</c>: a CA, and the certificates that it signs. Keys are ECDSA P-256.
/// </summary>
internal sealed class SecurityFolder(string path)
{
    public const int DefaultDays = 825;

    private const int AuthorityDays = 3650;
    private const int MaxNameLength = 64;
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";
    private const string ClientUsage = "1.3.6.1.5.5.7.3.2";
    private const UnixFileMode Public = PrivateFiles.OfOwner | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    public string Path { get; } = System.IO.Path.GetFullPath(path);

    public string CaFile => File("ca.pem");

    private string CaKeyFile => File("ca.key");

    public static Option<string> Option() => new("--dir")
    {
        Description = "The folder of the CA, the certificates and the settings.",
        HelpName = "DIR",
        DefaultValueFactory = _ => "millrace-security",
    };

    /// <summary>Returns a name that is safe in a file's name, a certificate's subject and a setting.</summary>
    /// <exception cref="UsageException">It is not.</exception>
    public static string CheckName(string what, string name) =>
        name.Length is > 0 and <= MaxNameLength && char.IsAsciiLetterOrDigit(name[0])
        && name.All(it => char.IsAsciiLetterOrDigit(it) || it is '.' or '_' or '-' or '@') ? name
            : throw new UsageException(
                $"{what} {name}: give up to 64 letters, digits and . _ - @, a letter or digit first.");

    /// <exception cref="UsageException">A certificate cannot name the host.</exception>
    public static string CheckHost(string option, string host) =>
        Ascii.IsValid(host) && !host.Contains('[') && host is not ("0.0.0.0" or "::")
        && Uri.CheckHostName(host) != UriHostNameType.Unknown ? host
            : throw new UsageException($"{option} {host}: give a host name or an IP address, without a port.");

    /// <summary>Writes a file that only its owner may read, in one step: a server may be reading the former.</summary>
    public static void Write(string file, string text, bool isPublic = false)
    {
        var fresh = $"{file}.{Guid.NewGuid():N}";
        using (var stream = PrivateFiles.Open(fresh, FileMode.CreateNew, isPublic ? Public : PrivateFiles.OfOwner))
        {
            stream.Write(Encoding.UTF8.GetBytes(text));
            StableStorage.Flush(stream.SafeFileHandle, fresh);
        }

        BusyFiles.Replace(fresh, file);
        StableStorage.FlushDirectory(System.IO.Path.GetDirectoryName(file)!);
    }

    public string File(string name) => System.IO.Path.Combine(Path, name);

    public void CreateAuthority()
    {
        Directory.CreateDirectory(Path);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = Request($"Millrace CA {RandomNumberGenerator.GetHexString(8)}", key);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        var now = DateTimeOffset.UtcNow;
        using var authority = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(AuthorityDays));
        Write(CaKeyFile, $"{key.ExportPkcs8PrivateKeyPem()}\n");
        Write(CaFile, $"{authority.ExportCertificatePem()}\n", isPublic: true);
    }

    /// <summary>Writes NAME.pem with a new key and a certificate for CN=NAME; returns when that expires.</summary>
    /// <param name="name">The common name.</param>
    /// <param name="hosts">The hosts of a node; without any, the certificate is only for a client.</param>
    /// <param name="days">The lifetime, which ends with the CA's at the latest.</param>
    /// <exception cref="UsageException">The folder has no usable CA.</exception>
    public DateTimeOffset Issue(string name, IReadOnlyCollection<string> hosts, int days)
    {
        using var authority = Authority();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = Request(name, key);
        var extensions = request.CertificateExtensions;
        extensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        extensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        extensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority, true, false));
        extensions.Add(new X509EnhancedKeyUsageExtension(
            hosts.Count > 0 ? [new Oid(ServerUsage), new Oid(ClientUsage)] : [new Oid(ClientUsage)], critical: false));
        if (hosts.Count > 0)
            extensions.Add(Names(hosts));

        // It starts an hour ago, because the clocks of other machines may be behind.
        var now = DateTimeOffset.UtcNow;
        var end = now.AddDays(days) < authority.NotAfter ? now.AddDays(days) : authority.NotAfter;
        using var issued = request.Create(authority, now.AddHours(-1), end, RandomNumberGenerator.GetBytes(16));
        Write(File($"{name}.pem"), $"{key.ExportPkcs8PrivateKeyPem()}\n{issued.ExportCertificatePem()}\n");
        return issued.NotAfter.ToUniversalTime();
    }

    /// <summary>The hosts that the existing NAME.pem names.</summary>
    /// <exception cref="UsageException">The file holds no certificate.</exception>
    public List<string> HostsOf(string name)
    {
        try
        {
            using var certificate = new Truststore(new("--renew", File($"{name}.pem"))).Load()[0];
            return [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(
                names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(it => $"{it}")))];
        }
        catch (CertificateException)
        {
            throw new UsageException($"{File($"{name}.pem")} holds no certificate to renew. Leave out --renew.");
        }
    }

    private static CertificateRequest Request(string commonName, ECDsa key)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(commonName);
        var request = new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }

    private static X509Extension Names(IEnumerable<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts.Distinct())
        {
            if (IPAddress.TryParse(host, out var address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        return names.Build();
    }

    private X509Certificate2 Authority()
    {
        try
        {
            var authority = new Keystore(new("--dir", CaFile)) { KeyLocation = new("--dir", CaKeyFile) }.Load()[0];
            return authority.NotAfter > DateTime.Now ? authority
                : throw new UsageException($"The CA {CaFile} has expired. Run 'millrace security init' again.");
        }
        catch (CertificateException)
        {
            throw new UsageException(
                $"{Path} lacks a usable ca.pem and ca.key. Give the folder of 'millrace security init' as --dir.");
        }
    }
}
