import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.Date;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Time;
import java.sql.Timestamp;
import java.util.Arrays;
import java.util.TimeZone;
import java.util.Timer;
import java.util.TimerTask;
import java.util.TreeSet;

/** Jdbc URL: queries the SQL port with pgjdbc, and prints what it gets. */
public class Jdbc {
    public static void main(String[] arguments) throws Exception {
        TimeZone.setDefault(TimeZone.getTimeZone("Asia/Tokyo"));
        try (Connection connection = DriverManager.getConnection(arguments[0] + "?prepareThreshold=2", "ann", "")) {
            query(connection);
            describe(connection.getMetaData());
            follow(connection);
        }
    }

    /** From the second execution the statement is named, and then its results are binary. */
    static void query(Connection connection) throws SQLException {
        PreparedStatement select = connection.prepareStatement("SELECT * FROM orders WHERE id = ? AND customer = ?");
        select.setLong(1, 1);
        select.setString(2, "ann");
        String[] results = new String[3];
        for (int i = 0; i < results.length; i++) {
            results[i] = rows(select.executeQuery(), "id", "customer", "price");
        }
        System.out.println(String.join(" ", results));

        PreparedStatement values = connection.prepareStatement("SELECT ?::date, ?::time, ?::timestamp, "
            + "'{\"a\": 1}'::jsonb, '00112233-4455-6677-8899-aabbccddeeff'::uuid, ARRAY[1, 2]");
        values.setDate(1, Date.valueOf("2024-01-31"));
        values.setTime(2, Time.valueOf("10:00:00"));
        values.setTimestamp(3, Timestamp.valueOf("2024-01-31 10:00:00.5"));
        ResultSet row = values.executeQuery();
        row.next();
        System.out.println(row.getDate(1) + " " + row.getTime(2) + " " + row.getTimestamp(3) + " "
            + row.getObject(4).toString().replace(":1", ": 1") + " " + row.getMetaData().getColumnTypeName(4) + " "
            + row.getMetaData().getColumnTypeName(5) + " " + Arrays.toString((Object[]) row.getArray(6).getArray()));
    }

    static void describe(DatabaseMetaData meta) throws SQLException {
        System.out.println(
            rows(meta.getTables(null, "public", "ord%", new String[] {"TABLE"}), "TABLE_NAME", "TABLE_TYPE")
            + " " + rows(meta.getTables("millrace", null, "spent", null), "TABLE_NAME", "TABLE_TYPE"));
        System.out.println(
            rows(meta.getColumns(null, null, "orders", "%"), "COLUMN_NAME", "TYPE_NAME", "COLUMN_SIZE", "IS_NULLABLE"));
        System.out.println(rows(meta.getPrimaryKeys(null, "public", "orders"), "COLUMN_NAME", "KEY_SEQ"));
        System.out.println(rows(meta.getSchemas(null, "pub%"), "TABLE_SCHEM"));
        System.out.println(rows(meta.getIndexInfo(null, null, "orders", false, true), "INDEX_NAME", "COLUMN_NAME"));
        String none = rows(meta.getImportedKeys(null, null, "orders"), "FK_NAME")
            + rows(meta.getFunctions(null, "public", "%"), "FUNCTION_NAME");
        long types = rows(meta.getTypeInfo(), "TYPE_NAME").chars().filter(c -> c == ';').count();
        System.out.println(none + "no foreign keys or functions; " + Math.min(types, 42) + " types");
    }

    static void follow(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        Statement statement = connection.createStatement();
        statement.setFetchSize(100);
        ResultSet changes = statement.executeQuery("SUBSCRIBE spent");
        TreeSet<String> customers = new TreeSet<>();
        while (customers.size() < 2 && changes.next()) {
            customers.add(changes.getString("customer"));
        }

        // A request that arrives before the statement has no effect, so it is repeated.
        new Timer(true).schedule(new TimerTask() {
            public void run() {
                try {
                    Class.forName("org.postgresql.PGConnection").getMethod("cancelQuery").invoke(connection);
                } catch (ReflectiveOperationException closed) {
                    cancel();
                }
            }
        }, 100, 100);
        try {
            statement.executeQuery("SUBSCRIBE spent WITH (snapshot = false)");
        } catch (SQLException cancelled) {
            System.out.println(String.join(" ", customers) + " " + cancelled.getSQLState());
        }
    }

    static String rows(ResultSet rows, String... columns) throws SQLException {
        StringBuilder text = new StringBuilder();
        while (rows.next()) {
            for (String column : columns) {
                text.append(' ').append(rows.getString(column));
            }
            text.append(';');
        }
        return text.toString().trim();
    }
}
