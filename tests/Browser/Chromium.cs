using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Playwright;
using Xunit.v3;

[assembly: AssemblyFixture(typeof(Millrace.Browser.Chromium))]
[assembly: Millrace.Browser.Chromium.CloseWindows]

namespace Millrace.Browser;

/// <summary>The system's Chromium, started once for all tests; null where there is none.</summary>
public sealed class Chromium : IAsyncLifetime
{
    private static readonly string[] Names =
        ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];

    private IPlaywright? _playwright;
    private IBrowser? _browser;

    /// <summary>The windows of the current test.</summary>
    private static ConcurrentQueue<IBrowserContext> Windows => OfThisTest<IBrowserContext>();

    /// <summary>What their consoles have shown.</summary>
    private static ConcurrentQueue<string> Messages => OfThisTest<string>();

    /// <summary>A window of a user who has never been here.</summary>
    public async Task<IPage> OpenAsync(string address, int width = 1440)
    {
        Assert.SkipWhen(_browser is null, "no Chromium is installed (Debian's package: chromium)");
        var context = await _browser.NewContextAsync(new BrowserNewContextOptions
        {
            ViewportSize = new ViewportSize { Width = width, Height = 900 },
        });
        Windows.Enqueue(context);
        var page = await context.NewPageAsync();

        // Only the browser's console says why a click had no effect.
        var messages = Messages;
        page.Console += (_, message) => messages.Enqueue(message.Text);
        page.PageError += (_, error) => messages.Enqueue(error);
        page.SetDefaultTimeout(120_000);
        Assertions.SetDefaultExpectTimeout(120_000);
        await page.GotoAsync(address);
        return page;
    }

    public async ValueTask InitializeAsync()
    {
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':');
        var program = Names.SelectMany(name => folders.Select(folder => Path.Combine(folder, name)))
            .FirstOrDefault(File.Exists);
        if (program is null)
            return;
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = program,
            Args = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-gpu"],
        });
    }

    public async ValueTask DisposeAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
        _playwright?.Dispose();
    }

    private static ConcurrentQueue<T> OfThisTest<T>() => (ConcurrentQueue<T>)TestContext.Current.KeyValueStorage
        .GetOrAdd($"{TestContext.Current.Test!.UniqueID} {typeof(T)}", _ => new ConcurrentQueue<T>())!;

    /// <summary>
    /// Adds the browser's console to the test's output, which a failure shows, and closes the test's windows. An open
    /// window keeps drawing and reconnecting until the suite ends.
    /// </summary>
    internal sealed class CloseWindowsAttribute : BeforeAfterTestAttribute
    {
        public override void After(MethodInfo methodUnderTest, IXunitTest test)
        {
            foreach (var message in Messages)
                TestContext.Current.TestOutputHelper?.WriteLine(message);
            Task.WaitAll(Windows.Select(window => window.CloseAsync()));
        }
    }
}
