using System.Reflection;
using Millrace.Profile;

/// <summary>
/// Records the methods that the JIT compiles and, at process exit, writes them to the file named by START_PROFILE
/// (<c>./dev profile</c>). The runtime finds this class by its name and calls it before Main when DOTNET_STARTUP_HOOKS
/// names this assembly.
/// </summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        var path = Environment.GetEnvironmentVariable("START_PROFILE")!;
        Assembly.LoadFrom(typeof(StartupHook).Assembly.Location); // resolves dependencies from the same folder
        var compiled = new CompiledMethods();
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Mibc.Write(path, compiled.Stop());
    }
}
