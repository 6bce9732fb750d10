using System.Diagnostics;

namespace Millrace.Integration.Connect.Sessions;

/// <summary>A PostgreSQL that has locales of its own, with the Kuwaiti dinar as the server's currency.</summary>
public sealed class LocalizedPostgres : IAsyncDisposable
{
    private readonly DirectoryInfo _locales = Directory.CreateTempSubdirectory("locales-");
    private PrivatePostgres? _postgres;

    public PrivatePostgres Postgres => _postgres ?? throw new InvalidOperationException("not started");

    public string FolderOf(string locale) => Path.Combine(_locales.FullName, $"{locale}.UTF-8");

    public async Task<PrivatePostgres> StartedAsync()
    {
        if (_postgres is not null)
            return _postgres;
        PrivatePostgres.Require();
        Assert.SkipUnless(File.Exists("/usr/share/i18n/locales/ja_JP"), "the package 'locales' is not installed");
        await Task.WhenAll(GenerateAsync("ja_JP"), GenerateAsync("de_DE"), GenerateAsync("ar_KW"));
        if (!OperatingSystem.IsWindows())
            _locales.UnixFileMode |= UnixFileMode.OtherRead | UnixFileMode.OtherExecute;
        return _postgres = await PrivatePostgres.StartAsync("lc_monetary=ar_KW.UTF-8", locales: _locales.FullName);
    }

    public async ValueTask DisposeAsync()
    {
        if (_postgres is not null)
            await _postgres.DisposeAsync();
        _locales.Delete(recursive: true);
    }

    private async Task GenerateAsync(string locale)
    {
        using var localedef = Process.Start("localedef", ["-i", locale, "-f", "UTF-8", FolderOf(locale)]);
        await localedef.WaitForExitAsync();
        Assert.Equal(0, localedef.ExitCode);
    }
}
