using Millrace.Integration.Connect;
using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Integration.Sql;

/// <summary>An expression has PostgreSQL's value, type and SQLSTATE.</summary>
public sealed class ExpressionTests(Servers servers)
{
    private const string Expressions = """
        7 / 2; -7 / 2; -7 % 3; 1 / 0; 2147483647 + 1; 2147483648 + 1; 9223372036854775807 + 1; 32767::smallint + 1
        32767::smallint + 1::smallint; -2147483648; 1.0 / 3; 10 / 4.0; 1000000 / 7.0; 0.001 / 3000; 1.50 * 2.0
        1.5 % 0.4; 1e3; 1e-3; 99999999999999999999 + 1; 2.5::int; 3.5::float8::int; 2.5::float8::int
        1.005::numeric(4,2); 123.4::numeric(3,1); round(-2.5); round(1234.567, -2); round(1.5, 3); trunc(-1.99, 1)
        ceil(-1.5); floor(-1.5); 0.1::float8 + 0.2; 1e300::float8 * 1e300; 1e15::float8; 1e14::float8; 0.00001::float8
        1.1::real; 1.1::real + 1; 'NaN'::float8 > 1e308; sqrt(2::float8); 2::float8 ^ 10; abs(-3.50); 1 + '2'
        '1' + 'x'::text; 1 + 'x'; 1 = true; NULL AND false; NULL OR true; NOT NULL; NULL = NULL; 1 IN (2, NULL)
        1 NOT IN (2, NULL); 1 IN (1.0, NULL); NULL::int IS DISTINCT FROM 1; 2 NOT BETWEEN 1 AND 3; NOT 1 = 2
        1 = 2 IS NULL; - 2 * 3 + 4; 2 = ANY('{1,2}'); CASE WHEN false THEN 1 ELSE 2.5 END; CASE 2 WHEN 1 THEN 'a' END
        coalesce(NULL, 1, 2::bigint); nullif(1, 1); greatest(1, NULL, 3); 'a' || 1 || NULL; 'a' || 1
        concat('a', NULL, 1); concat_ws('-', 1, NULL, 2); 'it''s'; E'a\tb'; length('größe'); upper('abc')
        substring('größe' FROM 3 FOR 2); substr('abc', 0, 2); substr('abc', -5); left('abc', -1); right('abc', 2)
        position('ß' IN 'größe'); trim(BOTH 'x' FROM 'xaxx'); lpad('7', 4, 'ab'); rpad('abc', 2); repeat('ab', 2)
        replace('aaa', 'aa', 'xyz'); replace('ab', '', 'x'); 1.5 < 1.51; -2 > -2.001; 9e18 > 0.1; 2.50 = 2.5
        to_jsonb(-0.05); to_jsonb(0.00); to_jsonb(120::numeric); '2024-01-01 00:00:00.0625'::timestamp(3)
        replace('banana', 'an', ''); split_part('a,b', ',', 2); split_part('a,b', ',', 3); 'abcd'::varchar(2)
        reverse('abc'); 'größe' LIKE 'gr_ß%'; 'a%' LIKE 'a\%'; 'ab' LIKE '%a'; 'aab' LIKE '%ab'; 'AB' ILIKE 'a_'
        'abc' ~ '^a.c$'; 'a' ~ '('; regexp_replace('a1b2', '([0-9])', '<\1>', 'g'); substring('a12' FROM '[0-9]+')
        'yes'::boolean; true::text; true::int; '\x00ff'::bytea; encode('ab'::bytea, 'hex')
        'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11'::uuid; '12x'::int; '99999999999'::int; date '2024-02-29' + 1
        date '2024-03-01' - date '2024-02-01'; date '2024-01-01' + interval '90 minutes'
        timestamp '2024-01-31 10:00:00.50' - interval '1 day'; timestamptz '2024-01-01T00:30:00+02:00'
        time '10:00:01.25'; timestamp '2024-01-03' - timestamp '2024-01-01 12:00'; interval '1' minute * 2.5
        timestamp '1969-12-31 23:59:59.5'::date; date_trunc('week', timestamp '2024-01-07 10:00')
        extract(dow FROM timestamp '2024-01-07'); to_timestamp(86400.5)
        extract(epoch FROM timestamp '2024-01-01 00:00:00.5')
        to_char(timestamp '2024-03-04 15:06:07', 'YYYY-MM-DD HH24:MI:SS')
        timestamptz '2024-07-01 12:00Z' AT TIME ZONE 'UTC'; timestamp '2024-01-01 00:00:00.1236'::timestamp(3)
        date_bin('15 minutes', timestamp '2024-01-01 10:44', timestamp '2000-01-01'); ARRAY[1, NULL, 3]
        (ARRAY['a b', ''])[1]; ARRAY['a b', '', 'null']; '{1, 2}'::int[]; cardinality(ARRAY[1, 2]); (ARRAY[1])[2]
        string_to_array('a,b', ','); '{"bb":1,"a":[1,{"c":null}]}'::jsonb; '{"a":{"b":"x"}}'::jsonb -> 'a' ->> 'b'
        '[1,2]'::jsonb -> -1; '{"a":null}'::jsonb ->> 'a'; '{"a":[5]}'::jsonb #>> '{a,0}'
        ('{"a":5}'::jsonb -> 'a')::int; '{'::jsonb; jsonb_build_object('b', 1, 'a', 'x'); nosuch(1)
        -1234567::real; 1234567890123456::float8; (1 ISNULL); (1 NOTNULL); (1, NULL) = (1, NULL); (1, NULL) <> (2, 2)
        (1, NULL) < (1, 2); (1, 2) <= (1, 2); (2, 0) > (1, 5); (1, NULL::int) NOT IN ((1, 2))
        (1, 2) IN ((0, 0), (1, 2))
        ROW(NULL, NULL) IS NULL; ROW(1, NULL) IS NOT NULL; 1 <> ALL(ARRAY[2, NULL]); 1 = SOME(ARRAY[1])
        'a1' ~ '^[[:alpha:]][[:digit:]]$'; 'a-' ~ '^[^]-][x-]$'; E'a\n' ~ 'a$'; '$' ~ '^[$]$'; '😀' ~ '^.$'; '٣' ~ '\d'
        'a b' ~ '\ya\y'; '😀😀' ~ '^😀+$'; 'a' ~ '[a'; regexp_replace('a😀', '[^a]', 'x'); regexp_like('A', 'a', 'i')
        regexp_replace('aBb', 'b', 'x', 'gi'); regexp_replace('a', 'a', 'b', 'z'); concat(true, 1); initcap('aB-cD 1e')
        interval '1 2:03:04'; interval '1 2'; interval 'P1DT2H30M'; interval '2 hrs'; date(timestamp '2024-01-01 10:00')
        date '2024-01-31' + interval '1 month'; timestamp '2024-02-29' - interval '1' year; time '23:00' + interval '2h'
        time '10:00' - time '11:30'; date '2024-01-01' + time '10:00'; extract(hour FROM time '10:30')
        date '2024-07-01' AT TIME ZONE 'Asia/Tokyo'; date_trunc('months', date '2024-05-07')
        extract(isoyear FROM date '2021-01-01'); date_part('hours', interval '90 minutes')
        to_char(timestamp '2024-01-07 15:04:05.06', 'yyyy-mm-dd"T"hh24:mi:ss.ms HH am SSSS IYYY-IW ID Q D DDD WW')
        to_char(timestamp '2024-01-07', 'Day DY month FMMonth FMDD Mon'); to_date('2.01.2024', 'DD.MM.YYYY')
        to_timestamp('07/Jan/2024 15:04:05.5', 'DD/Mon/YYYY HH24:MI:SS.MS'); to_timestamp('20240107', 'YYYYMMDD')
        to_date('x', 'YYYY'); to_jsonb(ARRAY[timestamptz '2024-01-01 10:00Z']); jsonb_build_array(1, 'a', NULL)
        '{"a":[1.0,{"b":2}],"c":3}'::jsonb @> '{"a":[{},1]}'; '{"a":[1]}'::jsonb @> '{"a":1}'; '1'::jsonb <@ '[1]'
        '{"a":null}'::jsonb ? 'a'; '["a"]'::jsonb ? 'b'
        timestamp '2024-10-27 01:30' AT TIME ZONE 'Europe/Dublin'; timestamp '2024-03-31 01:30' AT TIME ZONE 'Eire'
        timestamp '2024-11-03 01:30' AT TIME ZONE 'America/New_York'; timestamp '2024-07-01' AT TIME ZONE 'EET'
        timestamp '2024-03-10 02:30' AT TIME ZONE 'America/New_York'; timestamptz '2024-06-01 12:00Z' AT TIME ZONE 'CET'
        timestamp '2014-10-26 01:30' AT TIME ZONE 'Europe/Moscow'; timestamptz '2024-06-01 12:00Z' AT TIME ZONE 'wet'
        timestamp '2011-12-30 12:00' AT TIME ZONE 'Pacific/Apia'; timestamptz '2024-06-01 12:00Z' AT TIME ZONE 'MET'
        timestamptz '2024-10-27 00:30Z' AT TIME ZONE 'Europe/Dublin'; timestamp '2024-07-01' AT TIME ZONE 'Eire'
        '{"😀a": "b😀"}'::jsonb::text; to_jsonb('😀'::text); string_to_array('a😀', NULL); string_to_array(NULL, ',')
        string_to_array('ab', ''); string_to_array('', NULL); interval 'PT12'; interval 'P1DT1.5'; interval 'PT010203'
        interval 'PT01:02:03'; 'a'::char(3) = 'a'; 'a'::char(3) = 'a '; 'a'::char(3) = 'a '::text; 'a'::char(3) || 'b'
        'a'::char(3) = 'a'::char(2); 'a'::char(3) = 'a '::varchar(2); length('a'::char(3)); octet_length('a'::char(3))
        concat('a'::char(3), 'b'); 'a'::char(3) LIKE 'a'; 'a'::char(3) ~ 'a $'; to_jsonb('abc'::char)
        'a'::char(2)::text; ('{{a,b},{c,d}}'::text[])::text; cardinality('{{1,2,3},{4,5,6}}'::int[])
        array_length('{{1,2,3},{4,5,6}}'::int[], 2); array_length('{{1},{2}}'::int[], 3); ('{{1},{2}}'::int[])[2][1]
        'a'::char(3) IN ('b', 'a'); 'a'::char(3) = ANY('{"a "}'); upper('a'::char(3)); to_jsonb('ä'::character(3))
        """;

    private static string[] Listed =>
        $"{Expressions}\n{File.ReadAllText(Checkout.File("tests", "Integration", "Sql", "expressions.txt"))}"
            .Split([';', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public Task AgreeWithPostgres() => CompareAsync(Listed);

    [Theory]
    [InlineData("UTC")]
    [InlineData("America/New_York")]
    [InlineData("Australia/Lord_Howe")]
    [InlineData("America/Havana")]
    [InlineData("CET")]
    [InlineData("-3.5")]
    [InlineData("<+0545>-5:45")]
    [InlineData("AAA3BBB,M10.1.0/0,J91/3")]
    public Task TimesAgreeWithPostgresInEachZone(string zone) =>
        CompareAsync([.. Listed.Where(it => it.Contains("timestamp", StringComparison.Ordinal)),
            .. RandomExpressions.OfTimes(new Random(1))], zone);

    [Fact]
    public Task CollatedTextsAgreeWithPostgres() => CompareAsync(RandomExpressions.OfTexts(new Random(1)));

    [Fact]
    public Task PatternsOfNumbersAgreeWithPostgres() => CompareAsync(
        from number in "0 0.5 -0.5 7 -12.30 1234.567 -1234567 0.004 100".Split(' ')
        from pattern in ("999 9999.99 FM9999.99 FM9990.00 0999.9 FM0.999 9,999,999 FM9G999G999D00 S9999.9 9999.9S "
            + "9999S MI9999.9 9999.9MI FM9999MI PL9999 SG9999.9 9999SG 9999.9PR FM9999PR FM9999.99S L9999 9999th "
            + "FM9999TH RN FMrn 99V99 9.99EEEE .99 FM99099.909 S0009 9\"x\"999 $9,999.00").Split(' ')
        select $"to_char({number}, '{pattern}')");

    [Fact]
    public Task ZonesAgreeWithPostgres() => CompareAsync(
        from zone in SqlTimeZone.Abbreviations.Keys.Concat(
            ["ART", "MSK", "SGT", "VET", "+03", "-05:30", "UTC+3", "asia/tokyo", "EST5EDT", "Etc/GMT+5"])
        select $"timestamp '2010-06-01 12:00' AT TIME ZONE '{zone}'");

    /// <summary>MILLRACE_REGRESSION is the folder src/test/regress/sql of the installed PostgreSQL's source.</summary>
    [Fact(Explicit = true)]
    public async Task MostOfPostgresRegressionTestsAgree()
    {
        servers.Require();
        var folder = Environment.GetEnvironmentVariable("MILLRACE_REGRESSION");
        Assert.SkipWhen(string.IsNullOrEmpty(folder), "MILLRACE_REGRESSION is not set");
        await using var connection = await servers.Postgres.HoldAsync("postgres", ExpressionOracle.Setup);
        var trial = new RegressionTrial();

        await trial.RunAsync(new ExpressionOracle(connection), folder, Cancellation);

        TestContext.Current.TestOutputHelper!.WriteLine(string.Join('\n', trial.Report(examples: 2)));
        Assert.Empty(trial.Unlisted);
        Assert.InRange(trial.EqualShare, 0.85, 1);
    }

    [Fact]
    public void TheManualHasEachFunctionAndEachKnownDifference()
    {
        var manual = File.ReadAllText(Checkout.File("docs", "sql", "functions.md"));
        var names = Functions.Names.Where(name => char.IsLetter(name[0]) && name is not ("like" or "ilike"))
            .Select(name => name.Replace("json_", "jsonb_"));
        Assert.Equal([], names.Where(name => !manual.Contains($"`{name}`", StringComparison.Ordinal)));
        Assert.All(KnownDifferences.All, it => Assert.Contains(it.Words, manual, StringComparison.Ordinal));
    }

    private async Task CompareAsync(IEnumerable<string> expressions, string zone = "UTC")
    {
        servers.Require();
        await using var connection = await servers.Postgres.HoldAsync(
            "postgres", $"{ExpressionOracle.Setup} SET TIME ZONE '{zone}'");
        var oracle = new ExpressionOracle(connection);
        var wrong = new List<string>();
        foreach (var expression in expressions)
        {
            var ours = ExpressionOracle.Ours(expression, SqlTimeZone.OfSetting(zone));
            var theirs = await oracle.TheirsAsync(expression, Cancellation);
            if ($"{ours}" != $"{theirs}")
                wrong.Add($"{expression}: {ours}, but PostgreSQL has {theirs}");
        }
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }
}
