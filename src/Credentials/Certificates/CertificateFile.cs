using System.Buffers.Binary;
using System.Formats.Asn1;
using System.Text;

namespace Millrace.Credentials.Certificates;

internal enum CertificateFormat
{
    Pem,

    /// <summary>One certificate or one key.</summary>
    Der,
    Pkcs12,
    Jks,
}

/// <summary>
/// The content of a file with certificates or keys, or of a setting that has them as PEM text. The content decides the
/// format, because names such as keystore.jks and settings such as ssl.keystore.type often do not match it.
/// </summary>
public sealed class CertificateFile
{
    private const int MaxBytes = 16 << 20;
    private const uint JksMagic = 0xFEEDFEED;
    private const uint JceksMagic = 0xCECECECE;
    private const int Pkcs12Version = 3;
    private const string PemStart = "-----BEGIN ";
    private const string Formats = "give a PEM, DER, PKCS12 or JKS file";

    private CertificateFile(string setting, string? path) => (Setting, Path) = (setting, path);

    public string Setting { get; }

    /// <summary>Null for PEM text in a setting.</summary>
    public string? Path { get; }

    public ReadOnlyMemory<byte> Content { get; private set; }

    /// <summary>The content as text, with each block on a new line, which a .properties file does not keep.</summary>
    internal string Text
    {
        get
        {
            using var reader = new StreamReader(new MemoryStream(Content.ToArray())); // It knows byte order marks.
            return reader.ReadToEnd().Replace(PemStart, "\n" + PemStart, StringComparison.Ordinal);
        }
    }

    /// <exception cref="CertificateException">The file cannot be read.</exception>
    public static CertificateFile Read(TlsSetting location)
    {
        var file = new CertificateFile(location.Name, location.Value);
        try
        {
            using var stream = File.OpenRead(location.Value ?? "");
            var content = stream.Length <= MaxBytes ? new byte[stream.Length]
                : throw new CertificateException(file, "is larger than 16 MiB", Formats);
            stream.ReadExactly(content);
            file.Content = content;
            return file;
        }
        catch (Exception failure)
            when (failure is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new CertificateException(
                file, $"cannot be read: {failure.Message.TrimEnd('.')}", "check the path and the file's permissions");
        }
    }

    public override string ToString() => Path is null ? Setting : $"{Setting} = '{Path}'";

    internal static CertificateFile OfText(TlsSetting pem) =>
        new(pem.Name, path: null) { Content = Encoding.UTF8.GetBytes(pem.Value ?? "") };

    /// <exception cref="CertificateException">The content has none of the formats.</exception>
    internal CertificateFormat Format()
    {
        var magic = BinaryPrimitives.TryReadUInt32BigEndian(Content.Span, out var first) ? first : 0;
        if (magic == JksMagic)
            return CertificateFormat.Jks;
        if (magic == JceksMagic)
        {
            throw new CertificateException(this, "is in Java's format JCEKS",
                "convert it with keytool -importkeystore -deststoretype PKCS12");
        }

        if (Path is null || Text.Contains(PemStart, StringComparison.Ordinal))
            return CertificateFormat.Pem;
        try
        {
            var fields = DerFields();
            var isPkcs12 = fields.PeekTag() == Asn1Tag.Integer && fields.ReadInteger() == Pkcs12Version;
            return isPkcs12 ? CertificateFormat.Pkcs12 : CertificateFormat.Der;
        }
        catch (AsnContentException)
        {
            throw new CertificateException(this, "holds no certificate and no key", Formats);
        }
    }

    /// <exception cref="AsnContentException">The content is no ASN.1 sequence.</exception>
    internal AsnReader DerFields() => new AsnReader(Content, AsnEncodingRules.BER).ReadSequence();
}
