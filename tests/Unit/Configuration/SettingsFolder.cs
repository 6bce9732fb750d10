using System.Text;
using Millrace.Configuration;

namespace Millrace.Unit.Configuration;

/// <summary>A temporary folder of settings files, which are loaded as the server loads them.</summary>
internal sealed class SettingsFolder : IDisposable
{
    public const string Connector = """
        name=shop
        topic.prefix=shop
        database.hostname=db
        database.user=cdc
        database.dbname=shop

        """;

    public string Path { get; } = Directory.CreateTempSubdirectory("millrace-settings-").FullName;

    public void Dispose() => Directory.Delete(Path, recursive: true);

    public string Write(string name, string text, Encoding? encoding = null)
    {
        var file = System.IO.Path.Combine(Path, name);
        Directory.CreateDirectory(System.IO.Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text, encoding ?? new UTF8Encoding(false));
        return file;
    }

    /// <param name="text">The server's file.</param>
    /// <param name="name">Its name.</param>
    /// <param name="variables">The environment, each as NAME=VALUE.</param>
    public ServerSettings Server(string text, string name = "server.properties", params string[] variables)
    {
        var environment = variables.Select(each => each.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]);
        var report = new SettingsReport();
        report.Warnings.AddRange(EnvironmentSettings.Unknown(environment));
        report.Problems.AddRange(EnvironmentSettings.Refused(environment));
        var file = SettingsFile.OfServer(Write(name, text), report);
        return ServerSettings.Of([.. file, .. EnvironmentSettings.Read(environment)], [], report);
    }

    public ServerSettings WithConnector(string text, string name = "shop.properties", Encoding? encoding = null) =>
        ServerSettings.Of([], [Write(name, text, encoding)]);

    public string Refusal(Func<object> load) => Relative(Assert.Throws<UsageException>(load).Message);

    public string Notices(ServerSettings settings) => Relative(string.Join('\n', settings.Notices));

    private string Relative(string message) => message.Replace(Path + "/", "", StringComparison.Ordinal);
}
