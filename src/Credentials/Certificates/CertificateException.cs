namespace Millrace.Credentials.Certificates;

/// <summary>A keystore or truststore cannot be used. The message shows no password and no key.</summary>
/// <param name="file">The file or the PEM text that is at fault.</param>
/// <param name="problem">What is wrong with it, as a predicate.</param>
/// <param name="remedy">What the user can do, in lower case.</param>
public sealed class CertificateException(CertificateFile file, string problem, string remedy)
    : Exception($"{file} {problem}; {remedy}")
{
    public CertificateFile File { get; } = file;

    public string Problem { get; } = problem;

    public string Remedy { get; } = remedy;
}
