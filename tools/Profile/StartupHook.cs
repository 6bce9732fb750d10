using System.Reflection;
using Millrace.Profile;

/// <summary>
/// Called by the runtime before Main, by this name, where DOTNET_STARTUP_HOOKS names this assembly: at the program's
/// end the file START_PROFILE lists the methods that were compiled (<c>./dev profile</c>).
/// </summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        var path = Environment.GetEnvironmentVariable("START_PROFILE")!;
        Assembly.LoadFrom(typeof(StartupHook).Assembly.Location); // by this what it needs is looked for beside it
        var compiled = new CompiledMethods();
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Mibc.Write(path, compiled.Stop());
    }
}
