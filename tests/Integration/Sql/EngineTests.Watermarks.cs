using Millrace.Shared;

namespace Millrace.Integration.Sql;

public sealed partial class EngineTests
{
    private const string PulsesByMinute = """
        CREATE MATERIALIZED VIEW pulses AS SELECT window_start, max(pulse) AS pulse
        FROM TUMBLE(TABLE vitals, DESCRIPTOR(taken), INTERVAL '1' MINUTE) GROUP BY window_start, window_end
        """;

    private const string Vitals =
        "CREATE STREAM vitals (pulse int, taken timestamptz, WATERMARK FOR taken AS taken - INTERVAL '5 minutes')";

    private const string FutureReading = "INSERT INTO vitals VALUES (70, now() + INTERVAL '2 hours'); FLUSH";

    [Fact]
    public async Task AWrongClockMakesNoOtherRowLate()
    {
        await _sql.RunAsync(
            $"{Vitals}; {PulsesByMinute}; {FutureReading}; INSERT INTO vitals VALUES (80, now()); FLUSH");
        Assert.Equal(["80"], await _sql.RunAsync("SELECT max(pulse) FROM pulses"));
        await _sql.RestartAsync();
        await _sql.RunAsync($"{FutureReading}; {FutureReading}; INSERT INTO vitals VALUES (190, now()); FLUSH");

        Assert.Equal(["190"], await _sql.RunAsync("SELECT max(pulse) FROM pulses"));
        Assert.DoesNotContain("ahead of the clock", _sql.TakeLog());
    }

    [Fact]
    public async Task AWrongClockThatSendsFirstIsLimitedAndReported()
    {
        const string Ahead = "INSERT INTO vitals VALUES (70, now() + INTERVAL '30 minutes'); FLUSH";
        await _sql.RunAsync($"{Vitals}; {PulsesByMinute}; {Ahead}; {Ahead}; TABLE pulses");
        Assert.Contains("\"vitals\" has rows from the future", _sql.TakeLog());

        await _sql.RunAsync("INSERT INTO vitals VALUES (190, now()); FLUSH");
        Assert.Equal(["190"], await _sql.RunAsync("SELECT max(pulse) FROM pulses"));
    }

    [Fact]
    public async Task TheNewestDefaultsLimitAProducersTimeButNotAnInsertedOne()
    {
        await _sql.DisposeAsync();
        _sql = new SqlClient(_broker.BootstrapServers, defaults: Base.Config.Compatibility.Newest);
        await _sql.RunAsync($"""
            {Vitals}; {PulsesByMinute} EMIT ON WINDOW CLOSE;
            CREATE STREAM device (pulse int, taken timestamptz) WITH (topic = 'vitals');
            INSERT INTO vitals VALUES (80, now()); INSERT INTO device VALUES (70, now() + INTERVAL '1 day'); FLUSH
            """);
        Assert.Empty(await _sql.RunAsync("TABLE pulses"));

        await _sql.RunAsync(FutureReading);
        Assert.Equal(["80"], await _sql.RunAsync("SELECT pulse FROM pulses"));
    }

    [Theory]
    [InlineData("", FutureReading)]
    [InlineData("WITH (idle_timeout = 0)", "INSERT INTO vitals VALUES (80, now())")]
    public async Task SimulatedTimesAdvanceTheWatermarkWithAWarning(string options, string first)
    {
        await _sql.RunAsync($"{Vitals} {options}; {PulsesByMinute}; {first}; {FutureReading}");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW readings AS SELECT count(*) FROM vitals; FLUSH");
        _sql.TakeLog();
        await _sql.RunAsync("TABLE readings");
        Assert.DoesNotContain("ahead of the clock", _sql.TakeLog());

        await _sql.RunAsync("TABLE pulses");
        Assert.Contains("the watermark of \"vitals\" is ahead of the clock", _sql.TakeLog());
    }

    [Fact]
    public async Task TheIcuSampleLosesNoAlertToWrongClocksOrDelays()
    {
        await _sql.RunAsync(await File.ReadAllTextAsync(Checkout.File("samples", "icu", "views.sql"), Cancellation));
        await _sql.RunAsync("""
            INSERT INTO vitals VALUES ('ahead', 150, 99, now() + INTERVAL '10 minutes'), ('late', 70, 99, now());
            FLUSH;
            INSERT INTO vitals VALUES ('right', 190, 99, now()), ('late', 180, 99, now() - INTERVAL '4 seconds'),
              ('behind', 160, 99, now() - INTERVAL '10 minutes'), ('ahead', 75, 99, now());
            FLUSH
            """);

        List<string> beds = [];
        await Poll.Until(
            async () => (beds = await _sql.RunAsync("SELECT bed FROM alerts WHERE kind = 'threshold' ORDER BY bed"))
                is ["ahead", "behind", "late", "right"], () => string.Join(' ', beds));
        Assert.Equal(["75"], await _sql.RunAsync("SELECT pulse FROM beds WHERE bed = 'ahead'"));
    }
}
