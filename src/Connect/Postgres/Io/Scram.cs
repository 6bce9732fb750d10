using System.Formats.Asn1;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Millrace.Connect.Postgres.Io;

/// <summary>
/// The client's side of SCRAM (RFC 5802, RFC 7677), for PostgreSQL and for Kafka. PLUS binds the exchange to the
/// server's certificate (tls-server-end-point, RFC 5929), so that a man in the middle cannot relay it.
/// </summary>
internal sealed class Scram(string mechanism, HashAlgorithmName hash, string user, string password)
{
    private const string Sha256 = "SCRAM-SHA-256";
    private const string Plus = "SCRAM-SHA-256-PLUS";
    private const string RsaPss = "1.2.840.113549.1.1.10";
    private const string Sha1 = "1.3.14.3.2.26";
    private const int MaxIterations = 10_000_000;
    private readonly string _nonce = Convert.ToBase64String(RandomNumberGenerator.GetBytes(18));
    private string _header = "n,,";
    private byte[] _binding = [];
    private byte[] _serverSignature = [];

    public string Mechanism { get; } = mechanism;

    /// <summary>Whether the exchange is bound to the server's certificate.</summary>
    public bool IsBound => _binding.Length > 0;

    public string First => _header + FirstBare;

    /// <summary>PostgreSQL takes the user's name from the startup message.</summary>
    /// <param name="password">The user's password.</param>
    /// <param name="offered">The server's mechanisms.</param>
    /// <param name="certificate">The server's certificate; null without TLS or channel binding.</param>
    public static Scram ForPostgres(
        string password, IReadOnlyCollection<string> offered, X509Certificate2? certificate)
    {
        var binding = certificate is null ? null : EndPoint(certificate);
        if (binding is not null && offered.Contains(Plus))
            return new Scram(Plus, HashAlgorithmName.SHA256, "", password)
            {
                _header = "p=tls-server-end-point,,",
                _binding = binding,
            };
        if (!offered.Contains(Sha256))
            throw new AuthenticationFailedException($"the server offers only {string.Join(", ", offered)}");
        return new Scram(Sha256, HashAlgorithmName.SHA256, "", password)
        {
            _header = binding is null ? "n,," : "y,,",
        };
    }

    private string FirstBare => $"n={Escaped(user)},r={_nonce}";

    public string Final(string serverFirst)
    {
        var parts = Attributes(serverFirst);
        if (!parts.TryGetValue('r', out var nonce) || !nonce.StartsWith(_nonce, StringComparison.Ordinal)
            || !parts.TryGetValue('s', out var salt) || !parts.TryGetValue('i', out var count)
            || !int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var iterations)
            || iterations is < 1 or > MaxIterations)
            throw new InvalidDataException("the server's SCRAM challenge is malformed");
        var salted = Rfc2898DeriveBytes.Pbkdf2(Encoding.UTF8.GetBytes(password), Convert.FromBase64String(salt),
            iterations, hash, hash == HashAlgorithmName.SHA512 ? SHA512.HashSizeInBytes : SHA256.HashSizeInBytes);
        var clientKey = Hmac(salted, "Client Key"u8);
        var binding = Convert.ToBase64String([.. Encoding.ASCII.GetBytes(_header), .. _binding]);
        var withoutProof = $"c={binding},r={nonce}";
        var signed = Encoding.UTF8.GetBytes($"{FirstBare},{serverFirst},{withoutProof}");
        var proof = Hmac(CryptographicOperations.HashData(hash, clientKey), signed);
        for (var i = 0; i < proof.Length; i++)
            proof[i] ^= clientKey[i];
        _serverSignature = Hmac(Hmac(salted, "Server Key"u8), signed);
        return $"{withoutProof},p={Convert.ToBase64String(proof)}";
    }

    public void Verify(string serverFinal)
    {
        if (!Attributes(serverFinal).TryGetValue('v', out var signature)
            || !CryptographicOperations.FixedTimeEquals(Convert.FromBase64String(signature), _serverSignature))
            throw new InvalidDataException("the server's SCRAM signature is invalid: it does not know the password");
    }

    private byte[] Hmac(byte[] key, ReadOnlySpan<byte> data) => CryptographicOperations.HmacData(hash, key, data);

    private static string Escaped(string name) =>
        name.Replace("=", "=3D", StringComparison.Ordinal).Replace(",", "=2C", StringComparison.Ordinal);

    /// <summary>The certificate's hash by the function of its own signature, with SHA-256 in place of MD5 and SHA-1.
    /// Null if the signature has no such function (Ed25519) or .NET lacks it.</summary>
    private static byte[]? EndPoint(X509Certificate2 certificate) =>
        (certificate.SignatureAlgorithm.Value == RsaPss ? PssHash(certificate) : certificate.SignatureAlgorithm.Value)
        switch
        {
            // In each line: with RSA, with ECDSA, the hash alone.
            "1.2.840.113549.1.1.4" or "1.2.840.113549.1.1.5" or "1.2.840.10045.4.1" or Sha1
                or "1.2.840.113549.1.1.11" or "1.2.840.10045.4.3.2" or "2.16.840.1.101.3.4.2.1" =>
                SHA256.HashData(certificate.RawData),
            "1.2.840.113549.1.1.12" or "1.2.840.10045.4.3.3" or "2.16.840.1.101.3.4.2.2" =>
                SHA384.HashData(certificate.RawData),
            "1.2.840.113549.1.1.13" or "1.2.840.10045.4.3.4" or "2.16.840.1.101.3.4.2.3" =>
                SHA512.HashData(certificate.RawData),
            _ => null,
        };

    /// <summary>An RSA-PSS signature names its hash in its parameters; the default is SHA-1 (RFC 4055).</summary>
    private static string PssHash(X509Certificate2 certificate)
    {
        var fields = new AsnReader(certificate.RawData, AsnEncodingRules.BER).ReadSequence();
        fields.ReadEncodedValue();
        var algorithm = fields.ReadSequence();
        algorithm.ReadObjectIdentifier();
        var parameters = algorithm.ReadSequence();
        var hashTag = new Asn1Tag(TagClass.ContextSpecific, 0, isConstructed: true);
        return parameters.HasData && parameters.PeekTag() == hashTag
            ? parameters.ReadSequence(hashTag).ReadSequence().ReadObjectIdentifier() : Sha1;
    }

    private static Dictionary<char, string> Attributes(string message) => message.Split(',')
        .Where(part => part.Length > 2 && part[1] == '=').DistinctBy(part => part[0])
        .ToDictionary(part => part[0], part => part[2..]);
}
