using System.Xml.Linq;

namespace Millrace.Unit.Tidy;

/// <summary>Who may reference whom, and which packages are quarantined where.</summary>
public sealed class Projects
{
    private static readonly string[] DeterministicRooms = ["Base", "Protocol", "Core", "Broker"];

    private static readonly string[] ProtocolPackages = ["K4os.Compression.LZ4.Streams", "Snappier", "ZstdSharp.Port"];

    private static readonly string[] CredentialPackages = ["BouncyCastle.Cryptography", "Duende.IdentityModel"];

    private static readonly Dictionary<string, (string[] Projects, string[] Packages)> Allowed = new()
    {
        ["Base"] = ([], []),
        ["Credentials"] = (["Base"], CredentialPackages),
        ["Pipelines"] = (["Connect"], []),
        ["Protocol"] = (["Base"], ProtocolPackages),
        ["Core"] = (["Protocol"], []),
        ["Broker"] = (["Credentials", "Core", "Protocol"], []),
        ["Broker.Etcd"] = (["Broker", "Core", "Protocol"], []),
        ["Backups"] = (["Broker", "Client"], []),
        ["Client"] = (["Credentials", "Protocol"], []),
        ["Schemas"] = (["Credentials", "Protocol"], ["protobuf-net.Reflection"]),
        ["Registry"] = (["Client", "Schemas"], []),
        ["Testing.Registry"] = (["Registry", "Testing"], ["protobuf-net.Reflection"]),
        ["Testing.Sql"] = (["Streams", "Testing.Registry"], ["NodaTime", "SQLitePCLRaw.bundle_e_sqlite3"]),
        ["Connect"] = (["Client", "Schemas", "Protocol"], ["NodaTime"]),
        ["Connect.Postgres"] = (["Pipelines", "Connect", "ObjectStores"], ["Npgsql", "SQLitePCLRaw.bundle_e_sqlite3"]),
        ["Connect.Jdbc"] =
            (["Pipelines", "Connect", "ObjectStores", "Connect.SqlServer"], ["MySqlConnector", "Npgsql"]),
        ["Connect.SqlServer"] = (["Pipelines", "Connect"], ["Microsoft.Data.SqlClient"]),
        ["Connect.Http"] = (["Pipelines", "Connect", "ObjectStores"], []),
        ["Connect.Mongo"] = (["Pipelines", "Connect"], ["MongoDB.Driver"]),
        ["Connect.MySql"] = (["Pipelines", "Connect", "ObjectStores"], ["libsodium", "System.IO.Hashing"]),
        ["Connect.Redis"] = (["Pipelines", "Connect"], ["StackExchange.Redis"]),
        ["Connect.ClickHouse"] = (["Pipelines", "Connect"], ["ClickHouse.Driver", "NodaTime"]),
        ["Connect.PubSub"] = (["Connect", "ObjectStores"], ["Google.Cloud.PubSub.V1"]),
        ["Connect.Objects"] = (["Pipelines", "Connect", "ObjectStores"], ["Apache.Avro", "Parquet.Net"]),
        ["ObjectStores"] = (
            ["Credentials", "Protocol"],
            [
                "AWSSDK.S3", "AWSSDK.SecurityToken", "Azure.Storage.Blobs", "Google.Apis.Auth",
                "Google.Cloud.Storage.V1",
            ]),
        ["Streams"] = (["Client", "Schemas", "Protocol"], ["NodaTime", "SQLitePCLRaw.bundle_e_sqlite3"]),
        ["Admin"] = (["Client", "Connect", "Schemas", "Protocol"], []),
        ["Web"] = (["Pipelines", "Admin", "Registry", "Broker", "Schemas", "Connect", "Streams"],
            [
                "Microsoft.AspNetCore.App.Internal.Assets", "Microsoft.IdentityModel.JsonWebTokens", "MudBlazor",
                "OpenTelemetry.Exporter.OpenTelemetryProtocol", "Apache.Arrow", "BlazorMonaco",
                "NJsonSchema.CodeGeneration.CSharp", "NJsonSchema.CodeGeneration.TypeScript",
            ]),
        ["Links"] = (["Admin", "Pipelines"], []),
        ["Precompiled"] = ([], []),
        ["Mqtt"] = (["Web"], ["MQTTnet"]),
        ["Demo"] =
            (["Credentials", "Protocol"],
                ["Confluent.Kafka", "HdrHistogram", "MongoDB.Driver", "MySqlConnector", "Npgsql", "Spectre.Console"]),
        ["Bench"] = (["Broker", "Client", "Demo"], ["Confluent.Kafka", "HdrHistogram"]),
        ["Millrace"] = (
            [
                "Connect.PubSub", "Connect.ClickHouse", "Backups", "Links", "Mqtt", "Precompiled",
                "Protocol", "Core", "Broker", "Schemas", "Connect", "Connect.Postgres", "Admin", "Streams", "Web",
                "Bench", "Broker.Etcd", "Demo", "Connect.Jdbc", "ObjectStores", "Connect.Objects",
                "Connect.Http", "Connect.Mongo", "Connect.MySql", "Connect.Redis", "Connect.SqlServer",
            ],
            [
                "Microsoft.Extensions.Hosting.Systemd", "Microsoft.IdentityModel.JsonWebTokens", "Spectre.Console",
                "System.CommandLine", "YamlDotNet",
            ]),
        ["Testing"] = (["Broker", "Schemas"], [.. ProtocolPackages, .. CredentialPackages]),
        ["Aspire"] = ([], ["Aspire.Hosting.PostgreSQL"]),
    };

    public static TheoryData<string> Rooms =>
        [.. Directory.GetDirectories(Checkout.File("src")).SelectMany(folder => Directory.GetFiles(folder, "*.csproj"))
            .Select(project => Path.GetFileNameWithoutExtension(project)).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Rooms))]
    public void ReferenceOnlyWhatTheyMay(string room)
    {
        var (projects, packages) = Allowed[room];
        var referenced = References(room, "ProjectReference").Select(path => Path.GetFileNameWithoutExtension(path));
        Assert.Empty(referenced.Except(projects));
        Assert.Empty(References(room, "PackageReference").Except(packages));
        Assert.Empty(References(room, "FrameworkReference").Except(room == "Web" ? ["Microsoft.AspNetCore.App"] : []));
    }

    [Theory]
    [InlineData("Connect")]
    [InlineData("Admin")]
    [InlineData("Web")]
    public void NoDatabaseDriverComesTransitively(string room)
    {
        Assert.Contains("protobuf-net.Reflection", Packages(room));

        // SQLite is no driver for a server: it is the disk store of SQL views, which the console shows.
        Assert.Empty(Packages(room).Intersect(Allowed["Connect.Postgres"].Packages)
            .Except(room == "Web" ? Allowed["Streams"].Packages : []));

        static IEnumerable<string> Packages(string room) => References(room, "ProjectReference")
            .SelectMany(path => Packages(Path.GetFileNameWithoutExtension(path)))
            .Concat(References(room, "PackageReference"));
    }

    [Fact]
    public void OnlyTheBannedSymbolsAnalyserComesToEveryRoom()
    {
        var everywhere = new[] { "Directory.Build.props", "Directory.Build.targets", "Directory.Packages.props" }
            .SelectMany(file => Items(XDocument.Load(Checkout.File(file)), "PackageReference"));
        Assert.Equal(["Microsoft.CodeAnalysis.BannedApiAnalyzers"], everywhere);
    }

    [Fact]
    public void DeterministicRoomsBanTheOperatingSystem()
    {
        var targets = XDocument.Load(Checkout.File("Directory.Build.targets"));
        Assert.Equal(["$(MSBuildThisFileDirectory)BannedSymbols.txt"], Items(targets, "AdditionalFiles"));
        foreach (var room in DeterministicRooms)
            Assert.Equal("true", Project(room).Descendants("DeterministicRoom").Single().Value);

        string[] expected =
        [
            "[*.cs] dotnet_diagnostic.RS0030.severity = error",
            "[src/{Base,Protocol,Core,Broker}/Io/**.cs] dotnet_diagnostic.RS0030.severity = none",
        ];
        Assert.Equal(expected, EditorConfig().Where(line => line.Contains("RS0030", StringComparison.Ordinal)));
    }

    /// <summary>The settings of .editorconfig, each behind its section.</summary>
    private static IEnumerable<string> EditorConfig()
    {
        var section = "";
        foreach (var line in File.ReadAllLines(Checkout.File(".editorconfig")))
        {
            if (line.StartsWith('['))
                section = line;
            else
                yield return $"{section} {line}";
        }
    }

    private static IEnumerable<string> References(string room, string kind) => Items(Project(room), kind);

    private static XDocument Project(string room) => XDocument.Load(Checkout.File("src", room, room + ".csproj"));

    private static IEnumerable<string> Items(XDocument document, string kind) =>
        document.Descendants(kind).Select(item => item.Attribute("Include")!.Value);
}
